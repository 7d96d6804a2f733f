// Explains each kind of permission to operators, in the review of a plugin and in its generated pages.

export const PERMISSION_MEANINGS: Readonly<Record<string, string>> = {
  run: "run programs",
  daemon: "start services",
  env: "set variables that decide which code programs run",
  user: "run programs as this user",
  group: "start services with this group",
  limits: "set or raise this resource limit of a service",
  net: "connect over the network to",
  listen: "accept network connections at",
  unix: "connect to this Unix socket",
  read: "read files",
  write: "write and remove files",
  attributes: "read and set node attributes",
  processes: "see and kill processes with",
  shell: "run shell scripts: it can run anything",
  legacyTls: "use obsolete TLS, which an eavesdropper may break",
  promotionScore: "set this node's promotion score",
  cluster: "see the nodes, and where the service runs",
  record: "keep a record in the cluster's configuration",
  schedule: "request an earlier monitor",
  corosync: "use the corosync daemon of this machine",
};
