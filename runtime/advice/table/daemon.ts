// The problems of the daemon that answers a request. Only that node knows them.

import { type Names, quoting, type Section, withFix } from "./row.ts";

const INSTALL_DENO = "Install Systole with its optional package deno";

export const DAEMON = {
  "not-joined": {
    severity: "warning",
    blocks: ["upgrade"],
    meaning: "The node has not joined the cluster yet.",
    describe: () => withFix("This node has not joined the cluster yet"),
  },
  "not-assessed": {
    severity: "expected",
    meaning: "The node has had no readiness assessment since it started. Only `status --check` says so.",
    describe: () => ({ title: "It has not been checked yet whether the services could fail over" }),
  },
  "clock-jumped": {
    severity: "warning",
    meaning: "The node's clock has jumped, so it waits until the others confirm it.",
    describe: () =>
      withFix(
        "This node's clock has jumped (it was suspended or stopped), so it does nothing until the others confirm it",
      ),
  },
  "node-stopping": {
    severity: "warning",
    meaning: "The node is stopping.",
    describe: () => withFix("This node is stopping"),
  },
  "alert-failing": {
    severity: "warning",
    meaning: "An alert recipient is not notified.",
    describe: quoting("An alert recipient is not notified"),
  },
  "priority-missing": {
    severity: "warning",
    meaning: "The system denies the node its scheduling priority.",
    describe: quoting("This node lacks priority over other programs"),
  },
  "observer-disabled": {
    severity: "warning",
    meaning: "A part of the node that only reports is disabled after an internal error.",
    describe: (node: string, observer: string, error: string) => ({
      ...withFix(
        `The observer "${observer}" is disabled on ${node} after an internal error: ${error}`,
        'It restarts by itself, and failover is not affected. Report this bug, with the file from "systole report".',
      ),
      subject: node,
    }),
  },
  "link-down": {
    severity: "warning",
    meaning: "The node cannot listen on one of its links.",
    describe: (node: string, link: string) => ({
      ...withFix(
        `The link ${link} is down: ${node} cannot listen there, perhaps because it lacks that address`,
        'It is used as soon as it works. "ip address" shows the addresses.',
      ),
      subject: link,
    }),
  },
  "link-lost": {
    severity: "warning",
    meaning: "One of several links to a peer is silent.",
    describe: (peer: string, address: string, silenceMs: number | undefined) => {
      const since = silenceMs === undefined ? "yet" : `for ${Math.round(silenceMs / 1_000)} s`;
      const title = `No packets from ${peer} at ${address} ${since}, so redundancy is reduced`;
      return { ...withFix(title, "Check the cable, interface and firewall of that network."), subject: address };
    },
  },
  "node-copied": {
    severity: "warning",
    meaning: "Two machines run as the same node, as when a backup is booted beside its original.",
    describe: (peer: string, text: string) => quoting("Two machines run as one node")(text, peer),
  },
  "node-too-old": {
    severity: "warning",
    blocks: ["upgrade"],
    meaning: "A peer runs a release that cannot form a cluster with this one.",
    describe: (node: string, text: string) => ({
      ...quoting(`The release of ${node} is too old`)(text),
      command: "systole --version",
      node,
    }),
  },
  "packets-dropped": {
    severity: "warning",
    meaning: "The packets of a peer are dropped, as when it has another key.",
    describe: (peer: string, text: string) => quoting(`Packets of ${peer} are dropped`)(`From ${peer}: ${text}`, peer),
  },
  "sandbox-missing": {
    severity: "warning",
    meaning: "Plugins run without a sandbox.",
    describe: (node: string, runtime: string) =>
      withFix(
        `Plugins are not sandboxed on ${node}: there is no Deno for this platform`,
        `They run in ${runtime} with all rights of the node. ${INSTALL_DENO}.`,
      ),
  },
  "sandbox-required": {
    severity: "warning",
    meaning: "The node starts no plugin, because it has no sandbox.",
    describe: (node: string, reason: string, plugins: Names) => {
      const unusable = plugins.length === 0 ? "" : `${plugins.join(", ")} cannot be used here. `;
      const fix = `${unusable}${INSTALL_DENO}. To run plugins with all rights of the node instead, set "sandbox": { "requireSandbox": false } in its configuration. Then restart the node.`;
      return withFix(`${node} starts no plugin: ${reason}`, fix);
    },
  },
  "plugin-refused": {
    severity: "warning",
    meaning: "A plugin that the configuration uses does not load.",
    describe: (node: string, plugin: string, reason: string) => {
      const title = `${plugin} cannot be used on ${node}`;
      return { title, cause: reason, message: `${title}: ${reason}`, subject: plugin };
    },
  },
} satisfies Section;
