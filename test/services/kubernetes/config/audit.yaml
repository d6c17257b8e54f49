# Records who deletes a pod, and every request that a pod makes.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - level: Request
    verbs: [delete, deletecollection]
    resources: [{ resources: [pods] }]
  - level: Request
    resources: [{ resources: [pods/eviction] }]
  - level: Metadata
    userGroups: ['system:serviceaccounts']
