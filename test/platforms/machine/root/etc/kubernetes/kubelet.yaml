apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { x509: { clientCAFile: /etc/kubernetes/pki/ca.crt } }
clusterDNS: [10.0.0.1]
clusterDomain: cluster.local
failSwapOn: false
oomScoreAdj: 0
# The disk is the host's, and images cannot be pulled again.
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 100Mi }
