# Runs Debian's pcs for a Systole cluster: `run-pcs.py ORIGINAL [ARGUMENT...]`.
#
# pcs reads the names of the cluster and its nodes from corosync.conf. Here it gets a file in memory, made from the running node. So the names are
# always current, /etc/corosync stays as it is, and Corosync cannot start with the file.

import getopt
import json
import os
import runpy
import socket
import sys

from pcs import settings
from pcs.cli.common import parse_args

# A node answers within milliseconds. If it hangs, the tools that pcs calls report that.
TIMEOUT_S = 30

# These act on Pacemaker's and Corosync's services and files. They would start a second cluster manager, or report success without any effect.
REPLACED = {
    "cluster setup": "systole cluster init",
    "cluster start": "systemctl start systole",
    "cluster stop": "systole stop (one node), or systole cluster stop (all)",
    "cluster kill": "systole stop",
    "cluster enable": "systemctl enable systole",
    "cluster disable": "systemctl disable systole",
    "cluster destroy": "systole cluster stop, then apt purge systole",
    "cluster node add": "systole cluster invite",
    "cluster node add-outside": "systole cluster invite",
    "cluster node delete": "systole member remove",
    "cluster node remove": "systole member remove",
    "config restore": "systole cib apply",
}

# These change or distribute corosync.conf.
NEED_COROSYNC = [
    "cluster authkey",
    "cluster config update",
    "cluster config uuid",
    "cluster link",
    "cluster reload",
    "cluster sync",
    "quorum device add",
    "quorum device delete",
    "quorum device remove",
    "quorum device update",
    "quorum unblock",
    "quorum update",
]


def node_status():
    """The result of "status" in the control API, or None if no node answers."""
    try:
        with socket.socket(socket.AF_UNIX) as node:
            node.settimeout(TIMEOUT_S)
            node.connect(os.environ.get("SYSTOLE_SOCKET") or "/run/systole/control.sock")
            node.sendall(b'{"id":1,"method":"status","params":{}}\n')
            for line in node.makefile("rb"):
                message = json.loads(line)
                if "push" not in message:
                    return message.get("result")
    except (OSError, ValueError):
        pass
    return None


def corosync_conf(status):
    lines = ["totem {", "version: 2", f"cluster_name: {status['cluster']}", "}", "nodelist {"]
    for node in status["nodes"]:
        lines += ["node {", f"name: {node['name']}", f"nodeid: {node['id']}", f"ring0_addr: {node['name']}", "}"]
    return "\n".join([*lines, "}", ""])


def in_memory(text):
    descriptor = os.memfd_create("corosync.conf")
    os.write(descriptor, text.encode())
    return f"/proc/self/fd/{descriptor}"


def refuse_unsupported(arguments, has_corosync):
    try:
        options, words = getopt.gnu_getopt(arguments, parse_args.PCS_SHORT_OPTIONS, parse_args.PCS_LONG_OPTIONS)
    except getopt.GetoptError:
        options, words = [], parse_args.filter_out_options(arguments)
    if any(option in ("-h", "--help", "--corosync_conf") for option, _ in options):
        return
    given = " ".join(words) + " "
    for command, replacement in REPLACED.items():
        if given.startswith(command + " "):
            sys.exit(f'Error: "pcs {command}" is for Pacemaker, but Systole manages this machine. Use: {replacement}')
    for command in [] if has_corosync else NEED_COROSYNC:
        if given.startswith(command + " "):
            sys.exit(f'Error: "pcs {command}" is for Corosync, which Systole does not use here. See "systole member --help".')


def main():
    original, *arguments = sys.argv[1:]
    status = node_status()
    has_corosync = status is not None and status["transport"]["name"] == "corosync"
    refuse_unsupported(arguments, has_corosync)
    if status is not None and not has_corosync:
        settings.corosync_conf_file = in_memory(corosync_conf(status))
    sys.argv = ["/usr/sbin/pcs", *arguments]
    runpy.run_path(original, run_name="__main__")


main()
