// What a machine of the stack loses with its power.

/** Runs on the machine after its processes have ended: its namespaces would otherwise keep all this. */
export const POWER_LOSS = `umount -q /srv/site || true
ip -4 address flush dev eth0 secondary
find /run -mindepth 1 -maxdepth 1 ! -name systole-nodes -exec rm -rf {} +
install -d -o postgres -g postgres /run/postgresql
rm -rf /dev/shm/*`;
