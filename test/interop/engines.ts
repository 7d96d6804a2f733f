// Scripts that prepare Podman and libvirt on a machine with private /etc, /var and /run, and without cgroups.

import type { Requirement } from "../lab/requires.ts";

export const PODMAN: Requirement = {
  podman: "podman",
  crun: "crun",
  "/usr/share/doc/busybox-static": "busybox-static",
};
export const LIBVIRT: Requirement = {
  virsh: "libvirt-clients",
  libvirtd: "libvirt-daemon",
  "qemu-system-x86_64": "qemu-system-x86",
};

/** Podman's storage cannot lie on an overlay, and crun accepts an empty tmpfs in place of the cgroups. */
export const PODMAN_SET_UP = `mkdir -p /var/lib/containers
for path in /var/lib/containers /dev/shm /sys/fs/cgroup; do mount -t tmpfs podman $path; done
printf '[containers]\\ncgroups="disabled"\\n' > /etc/containers/containers.conf`;

/** What libvirt-daemon-system would install, without cgroups and security modules. */
export const LIBVIRT_SET_UP = `mkdir -p /etc/libvirt /var/log/libvirt /run/sshd /srv/vm
groupadd -f kvm; id libvirt-qemu || useradd -r -U libvirt-qemu
printf '%s\\n' 'user="root"' 'group="root"' 'security_driver="none"' 'cgroup_controllers=[]' 'namespaces=[]' \
  'stdio_handler="file"' remember_owner=0 > /etc/libvirt/qemu.conf
printf '%s\\n' 'auth_unix_rw="none"' "host_uuid=\\"$(cat /proc/sys/kernel/random/uuid)\\"" > /etc/libvirt/libvirtd.conf
printf '%s\\n' '127.0.0.1 localhost' '192.0.2.1 n1' '192.0.2.2 n2' > /etc/hosts`;
