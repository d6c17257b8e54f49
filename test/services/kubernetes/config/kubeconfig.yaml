current-context: test
contexts:
  - { name: test, context: { cluster: test, user: test } }
clusters:
  - { name: test, cluster: { server: '@API@', certificate-authority: api.crt } }
users:
  - { name: test, user: { token: '@TOKEN@' } }
