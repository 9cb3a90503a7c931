#!/bin/bash
# A Kubernetes node without Docker. It must be the first process of new mount, network, pid and
# host-name namespaces, and changes no setting of the host. Arguments: a folder with images/*.tar,
# the folder of the CNI plug-ins, the name of its cgroup, and the command of its DNS server.
set -euo pipefail
[ $$ = 1 ] || { echo 'run this in namespaces of its own' >&2; exit 1; }
work=$1 plugins=$2 cgroup=$3
shift 3
cd "$work"
node=10.200.0.1

hostname node
for folder in /run /var/lib /var/log; do mount -t tmpfs none $folder; done
# The kubelet wants these values, and would set them for the whole host.
for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
  file=$(mktemp -p /run)
  echo "${setting#*=}" > "$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
# runc needs a cgroup for devices. Below this one, the drill can remove all that it has made.
for controller in devices freezer; do
  mkdir "/sys/fs/cgroup/$controller/$cgroup"
  echo $$ > "/sys/fs/cgroup/$controller/$cgroup/cgroup.procs"
done
for folder in $(awk '$3 ~ /^cgroup/ { print $2 }' /proc/mounts); do
  mount -o remount,bind,ro "$folder"
done
mount --make-rshared /

ip link set lo up
ip link add outside type bridge
ip link set outside up
ip address add $node/24 dev outside
# For a datacenter on a machine. The default route leads nowhere; services need one.
ip address add 10.200.0.2/24 dev outside
ip route add default dev outside
sysctl -q net.ipv4.ip_forward=1

mkdir -p cni logs
cat > cni/10.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "pods", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "10.244.0.0/24" } }] }
END
cat > containerd.toml <<END
version = 2
root = "$work/containerd"
[plugins."io.containerd.internal.v1.opt"]
  path = "$work/opt"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "tools:1"
  restrict_oom_score_adj = true
  disable_cgroup = true
  disable_apparmor = true
  cni = { bin_dir = "$plugins", conf_dir = "$work/cni" }
END
# Containers stay in the memory and CPU cgroups of the drill, so their limits are not enforced.
unshare --mount --cgroup --propagation unchanged bash -ec '
  mount --make-rslave /sys
  umount --recursive /sys/fs/cgroup
  mount -t tmpfs none /sys/fs/cgroup
  for controller in devices freezer; do
    mkdir /sys/fs/cgroup/$controller
    mount -t cgroup -o $controller cgroup /sys/fs/cgroup/$controller
  done
  exec containerd --config containerd.toml' > logs/containerd 2>&1 &

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" > tokens.csv
openssl genrsa -out accounts.key 2048 2> /dev/null
openssl req -x509 -key accounts.key -out api.pem -days 1 -subj /CN=kubernetes \
  -addext "subjectAltName=IP:$node,IP:10.96.0.1,DNS:kubernetes.default.svc"
cat > kubeconfig <<END
{ "apiVersion": "v1", "kind": "Config", "current-context": "drill",
  "clusters": [{ "name": "drill", "cluster": { "server": "https://$node:6443", "certificate-authority": "$work/api.pem" } }],
  "users": [{ "name": "admin", "user": { "token": "$token" } }],
  "contexts": [{ "name": "drill", "context": { "cluster": "drill", "user": "admin" } }] }
END
chmod 600 kubeconfig
cat > kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: 0
failSwapOn: false
protectKernelDefaults: true
localStorageCapacityIsolation: false
evictionHard: { memory.available: 1Mi }
imageGCHighThresholdPercent: 100
clusterDomain: cluster.local
clusterDNS: [$node]
resolvConf: ""
END

etcd --data-dir /run/etcd --unsafe-no-fsync > logs/etcd 2>&1 &
kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$node \
  --tls-cert-file=api.pem --tls-private-key-file=accounts.key --token-auth-file=tokens.csv \
  --authorization-mode=RBAC --allow-privileged --service-cluster-ip-range=10.96.0.0/16 \
  --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
  --service-account-issuer=https://kubernetes.default.svc \
  --kubelet-preferred-address-types=InternalIP > logs/apiserver 2>&1 &
until ctr version > /dev/null 2>&1; do sleep 1; done
for image in images/*.tar; do ctr -n k8s.io images import "$image" > /dev/null; done
until kubectl --kubeconfig kubeconfig get --raw /readyz > /dev/null 2>&1; do sleep 2; done

kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --root-ca-file=api.pem \
  --service-account-private-key-file=accounts.key --flex-volume-plugin-dir=/run/volumes \
  --node-monitor-grace-period=10m > logs/controllers 2>&1 &
kube-scheduler --kubeconfig=kubeconfig --leader-elect=false > logs/scheduler 2>&1 &
kubelet --kubeconfig=kubeconfig --config=kubelet.yaml --node-ip=$node \
  --volume-plugin-dir=/run/volumes > logs/kubelet 2>&1 &
kube-proxy --kubeconfig=kubeconfig --conntrack-max-per-core=0 --oom-score-adj=0 \
  --cluster-cidr=10.244.0.0/24 > logs/proxy 2>&1 &
NODE_EXTRA_CA_CERTS=api.pem "$@" $node "$token" > logs/dns 2>&1 &
echo started
wait
