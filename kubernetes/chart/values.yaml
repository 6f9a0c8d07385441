# Objects are named after the release. docs/guide/deploy.md, "Kubernetes", has the steps.
image: orrerydb:latest
imagePullSecrets: []
replicas: 3  # at least 3
secretName: ""  # has ca.crt, node.crt, node.key and password; the default is the release's name
cpu: 1  # the request, which also sizes the pools of threads
memory: 4Gi  # the request and the limit
storage: 20Gi
storageClassName: ""
terminationGracePeriodSeconds: 60  # a node waits for repairs during all but 15 of them
serviceAccountName: ""
nodeSelector: {}
tolerations: []
env: []  # further variables, such as {name: ORRERY_LOG_FORMAT, value: json}
