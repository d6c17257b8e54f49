apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration

# kubelet runs in a user namespace, and may change nothing on the computer.
featureGates: { KubeletInUserNamespace: true }
oomScoreAdj: 0
failSwapOn: false
makeIPTablesUtilChains: false
volumePluginDir: /run/flex

# Only the cluster's own network reaches kubelet.
authentication:
  anonymous: { enabled: true }
  webhook: { enabled: false }
authorization: { mode: AlwaysAllow }

resolvConf: ''
clusterDNS: [10.77.0.254]
clusterDomain: cluster.local
