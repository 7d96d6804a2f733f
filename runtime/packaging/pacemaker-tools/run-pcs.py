# Runs Debian's pcs for a Systole cluster: `run-pcs.py ORIGINAL [ARGUMENT...]`.
#
# pcs reads the names of the cluster and its nodes from corosync.conf. Here it gets a file in memory, made from the running node. So the names are
# always current, /etc/corosync stays as it is, and Corosync cannot start with the file.

import atexit
import difflib
import getopt
import json
import os
import runpy
import socket
import subprocess
import sys
import tempfile

from pcs import settings
from pcs.cli.common import parse_args

# A node answers within milliseconds. If it hangs, the tools that pcs calls report that.
TIMEOUT_S = 30

SYSTEMCTL = "/usr/bin/systemctl"
HELPER = "/usr/lib/systole/release/dist/cluster-tools/systole-pcs"

# These are carried out if they concern only this node. For other nodes, pcs needs pcsd.
ON_THIS_NODE = {
    "cluster start": [SYSTEMCTL, "start", "systole"],
    "cluster stop": ["/usr/bin/systole", "stop"],
    "cluster enable": [SYSTEMCTL, "enable", "systole"],
    "cluster disable": [SYSTEMCTL, "disable", "systole"],
}

# These act on Pacemaker's and Corosync's services and files. They would start a second cluster manager, or report success without any effect.
REPLACED = {
    "cluster setup": "systole cluster init",
    "cluster start": "systemctl start systole, on each node",
    "cluster stop": "systole stop (one node), or systole cluster stop (all)",
    "cluster kill": "systole stop",
    "cluster enable": "systemctl enable systole, on each node",
    "cluster disable": "systemctl disable systole, on each node",
    "cluster destroy": "systole cluster stop",
    "cluster node add": "systole cluster invite",
    "cluster node add-outside": "systole cluster invite",
    "cluster node delete": "systole member remove",
    "cluster node remove": "systole member remove",
    "config restore": "systole cib apply",
    "stonith sbd enable": "systole fence-device create watchdog watchdog",
    "stonith sbd disable": "systole fence-device delete, and unset the property stonith-watchdog-timeout",
    "stonith sbd config": "pcs stonith sbd status, and systole fencing",
}

# For these, pcs asks pcsd to install or remove Pacemaker's key and daemon. Each has its replacement, and the step that is left if pcs only edits the CIB.
INVITE = "systole remote invite NAME"
REMOVE = "systole remote remove NAME"
REMOVE_GUEST = f"systole standby NAME; systole resource update RESOURCE --meta remote-node=; {REMOVE}"
FOR_REMOTE_NODES = {
    "cluster node add-remote": ("systole remote add NAME --address ADDRESS", INVITE),
    "cluster node add-guest": (f"systole resource update RESOURCE --meta remote-node=NAME --meta remote-addr=ADDRESS; {INVITE}", INVITE),
    "cluster node delete-remote": (REMOVE, REMOVE),
    "cluster node remove-remote": (REMOVE, REMOVE),
    "cluster node delete-guest": (REMOVE_GUEST, REMOVE),
    "cluster node remove-guest": (REMOVE_GUEST, REMOVE),
}

# These change or distribute corosync.conf.
NEED_COROSYNC = [
    "cluster authkey",
    "cluster config update",
    "cluster config uuid",
    "cluster link",
    "cluster reload",
    "cluster sync",
    "cluster uidgid add",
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
            node.connect(os.environ["SYSTOLE_SOCKET"])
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


def pass_on_variables():
    """pcs clears the environment of most programs that it calls. Without these, they could reach another cluster, or record another author."""
    kept = {name: os.environ[name] for name in ("SYSTOLE_SOCKET", "SUDO_USER") if name in os.environ}

    class Popen(subprocess.Popen):
        def __init__(self, *arguments, env=None, **options):
            super().__init__(*arguments, env=None if env is None else {**env, **kept}, **options)

    subprocess.Popen = Popen


def avoid_pcsd():
    """For a user other than root, pcs sends "pcs status" to pcsd. Its tools still run as that user here, and the node checks their access."""
    os.getuid = lambda: 0


def parse(arguments):
    """The values of the options by name, and the other words."""
    # pcs gives --wait an optional value, which getopt cannot express.
    plain = ["--wait" if word.startswith("--wait=") else word for word in arguments]
    try:
        options, words = getopt.gnu_getopt(plain, parse_args.PCS_SHORT_OPTIONS, parse_args.PCS_LONG_OPTIONS)
        return dict(options), words
    except getopt.GetoptError:
        return {word: "" for word in plain if word.startswith("-")}, parse_args.filter_out_options(plain)


def keep_quorum():
    """The check that pcs makes before it stops a node."""
    from pcs.lib.corosync.live import QuorumStatusFacade

    text = subprocess.run(["/usr/sbin/corosync-quorumtool", "-p", "-s"], stdout=subprocess.PIPE, text=True).stdout
    if QuorumStatusFacade.from_string(text).stopping_local_node_cause_quorum_loss():
        sys.exit("Error: Stopping this node would end the quorum. To stop it all the same, add --force.")


def run_on_this_node(options, words, status):
    command = " ".join(words[:2])
    name = socket.gethostname() if status is None else status["node"]["name"]
    is_stop = command == "cluster stop"
    if command not in ON_THIS_NODE or words[2:] not in ([], [name]) or options.keys() - ({"--force"} if is_stop else set()):
        return
    if is_stop and status is not None and "--force" not in options:
        keep_quorum()
    program = ON_THIS_NODE[command]
    try:
        os.execv(program[0], program)
    except OSError as error:
        sys.exit(f"Error: {program[0]} cannot be run: {error.strerror}")


def refuse_unsupported(words, has_corosync):
    given = " ".join(words) + " "
    for command, replacement in REPLACED.items():
        if given.startswith(command + " "):
            sys.exit(f'Error: This "pcs {command}" needs Pacemaker, but Systole manages this machine. Use: {replacement}')
    for command in [] if has_corosync else NEED_COROSYNC:
        if given.startswith(command + " "):
            sys.exit(f'Error: "pcs {command}" needs Corosync, which Systole does not use here. See "systole member --help".')


def advise_on_remote_nodes(options, words):
    command = " ".join(words[:3])
    if command not in FOR_REMOTE_NODES:
        return

    replacement, last_step = FOR_REMOTE_NODES[command]
    edits_only = "-f" in options or ("--skip-offline" in options and last_step == REMOVE)
    if not edits_only:
        sys.exit(f'Error: "pcs {command}" needs pcsd, which Systole does not use. Use: {replacement}')
    print(f"Warning: pcs does not manage the keys of Systole's nodes. When the cluster has this change, run: {last_step}", file=sys.stderr)


def run_helper(*arguments, file=None):
    """Exits if it fails, with the code that pcs has for every error."""
    variables = {name: value for name, value in os.environ.items() if name not in ("CIB_file", "CIB_shadow")}
    if subprocess.run([HELPER, *arguments], env={**variables, **({"CIB_file": file} if file else {})}).returncode != 0:
        sys.exit(1)


def show_difference(original, old, new):
    """pcs 0.11.5 compares the first checkpoint with itself, so each is shown by a process of its own."""
    texts = []
    for name in old, new:
        command = [sys.executable, "-I", __file__, original, "config", "checkpoint", "view", name]
        shown = subprocess.run(command, stdout=subprocess.PIPE, text=True)
        if shown.returncode != 0:
            sys.exit(1)
        texts.append(shown.stdout.splitlines())

    old_title, new_title = ("live configuration" if name == "live" else f"checkpoint {name}" for name in (old, new))
    print(f"Differences between {old_title} (-) and {new_title} (+):")
    for line in difflib.ndiff(*texts):
        print(line.rstrip())


def answer_without_pcs(original, options, words):
    """For these, pcs would ask pcsd or read Pacemaker's files."""
    if words == ["stonith", "sbd", "status"] and options.keys() <= {"--full"}:
        run_helper("--sbd-status", *options)
    elif words == ["config", "checkpoint"] and not options:
        run_helper("--list-checkpoints")
    elif words[:-2] == ["config", "checkpoint", "diff"] and not options:
        show_difference(original, *words[-2:])
    elif words[:-1] == ["config", "checkpoint", "restore"] and options.keys() <= {"-f"}:
        run_helper("--restore-checkpoint", words[-1], file=options.get("-f"))
    else:
        return
    sys.exit(0)


def provide_checkpoints(words):
    """pcs reads the checkpoints from a private directory, which has only those that it shows, and only until it exits."""
    directory = tempfile.TemporaryDirectory()
    atexit.register(directory.cleanup)
    settings.cib_dir = directory.name
    if words[:1] in (["view"], ["diff"]):
        run_helper("--save-checkpoints", directory.name, "--", *words[1:])


def main():
    original, *arguments = sys.argv[1:]
    status = node_status()
    has_corosync = status is not None and status["transport"]["name"] == "corosync"
    options, words = parse(arguments)
    if not options.keys() & {"-h", "--help", "--corosync_conf"}:
        run_on_this_node(options, words, status)
        refuse_unsupported(words, has_corosync)
        advise_on_remote_nodes(options, words)
        answer_without_pcs(original, options, words)
        if words[:2] == ["config", "checkpoint"]:
            provide_checkpoints(words[2:])
    if status is not None and not has_corosync:
        settings.corosync_conf_file = in_memory(corosync_conf(status))
        # "pcs config" fails without this directory.
        settings.corosync_uidgid_dir = os.path.join(os.path.dirname(__file__), "uidgid.d")
    if words == ["status"]:
        avoid_pcsd()
    pass_on_variables()
    sys.argv = ["/usr/sbin/pcs", *arguments]
    runpy.run_path(original, run_name="__main__")


main()
