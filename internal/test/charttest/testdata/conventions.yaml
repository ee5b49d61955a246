# The values that most charts have.
mode: cluster
nameOverride: messaging
fullnameOverride: talk
commonLabels: {team: chat, app.kubernetes.io/instance: ignored}
serviceAccount: {name: mine}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: ssd, operator: Exists}]}]
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack, labelSelector: {matchLabels: {app: database}}}]
topologySpreadConstraints: [{topologyKey: room, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}]
initContainers: [{name: prepare, image: tools, securityContext: &restricted {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]
extraContainers: [{name: sidecar, image: tools, securityContext: *restricted}]
extraVolumes: [{name: words, configMap: {name: words}}]
extraVolumeMounts: [{name: words, mountPath: /words}]
dnsConfig: {searches: [chat.svc.cluster.local]}
backup: {location: s3://backup/parley, keySecret: age}
livekit: {url: "wss://livekit.example.com", keySecret: livekit}
service: {type: LoadBalancer, nodePort: 30080, loadBalancerClass: example.com/lb, loadBalancerSourceRanges: [10.0.0.0/8]}
httpRoute: {enabled: true, parentRefs: [{name: public}], hostnames: [chat.example.com]}
metrics: {enabled: true, rules: true, dashboards: {enabled: true}}
gateways:
  autoscaling: {enabled: true, targetMemoryUtilizationPercentage: 80}
  extraVolumes: [{name: scratch, emptyDir: {medium: Memory}}]
  extraVolumeMounts: [{name: scratch, mountPath: /tmp}]
