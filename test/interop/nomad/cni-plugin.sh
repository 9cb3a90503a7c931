#!/bin/sh
# A CNI plugin that gives an allocation the network of the test, which has only loopback. Nomad runs
# sidecars only in a network of the modes `bridge` and `cni`.
case "$CNI_COMMAND" in
VERSION) echo '{"cniVersion":"1.0.0","supportedVersions":["0.4.0","1.0.0"]}' ;;
ADD)
  umount -l "$CNI_NETNS" && mount --bind /proc/self/ns/net "$CNI_NETNS" || exit 1
  echo '{"cniVersion":"1.0.0","interfaces":[{"name":"eth0","sandbox":"'"$CNI_NETNS"'"}],
    "ips":[{"address":"127.0.0.1/8","interface":0}]}'
  ;;
esac
