// Decides whether keepalived would run a check or notify script on this machine, and converts it to a shell command.
// Source: keepalived.conf(5), and the behaviour of keepalived 2.2.7 (test/interop/keepalived-scripts.test.ts).

import { dirname, resolve } from "node:path";
import { shellWords } from "../../../model/command-line.ts";
import { changed, type Judgement, taken } from "../findings.ts";
import type { Account, FileAccess, KeepalivedMachine, ProgramFile } from "./machine.ts";
import { unquoted } from "./statements.ts";

export interface ScriptRules {
  readonly machine: KeepalivedMachine;
  /** The words after `script_user`. */
  readonly defaultUser: readonly string[];
  /** `enable_script_security`. */
  readonly isSecure: boolean;
  /** Whether only the file of another node names this program. */
  isElsewhere(program: string): boolean;
}

export interface Script {
  /** For `sh -c`. */
  readonly command: string;
  /** Absent for root. */
  readonly user?: string;
}

export interface JudgedScript {
  /** Absent if the script is left out. */
  readonly script?: Script;
  /** The verdict for the report. Undefined if the script is converted without a remark. */
  readonly judgement: Judgement | undefined;
}

/** keepalived runs scripts as this user if it exists. */
const SCRIPT_USER = "keepalived_script";
/** The PATH of a service. */
const SYSTEM_PATH = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
const MODE = { setUid: 0o4000, setGid: 0o2000, sticky: 0o1000, groupWrite: 0o020, otherWrite: 0o002 } as const;
const ARGUMENT = /(?:[^\s"']|"[^"]*"|'[^']*')+/g;
const SHELL_OPERATOR = /^(\|\|?|&&|;|\d?[<>].*)$/;
const STOPS = /\b(stop|restart|p?kill|killall|killproc|terminate)\b/;
/** The program, its unit or its pid file, but not its directory or log. */
const DAEMON = /\bkeepalived(\.service|\.pid)?(?![\w/.-])|\bvrrp\.pid/;

function leftOut(reason: string): JudgedScript {
  return { judgement: changed(`Left out, because keepalived does not run it on this machine: ${reason}.`) };
}

function mayExecute({ mode, uid, gid }: FileAccess, account: Account): boolean {
  const bits = account.uid === 0 ? 0o111 : uid === account.uid ? 0o100 : gid === account.gid ? 0o010 : 0o001;
  return (mode & bits) !== 0;
}

/** Whether a user other than root can change a file or directory. A sticky directory may be writable. */
function othersMayChange({ mode, uid, gid, isFile }: FileAccess): boolean {
  const isWritable = (mode & MODE.otherWrite) !== 0 || ((mode & MODE.groupWrite) !== 0 && gid !== 0);
  return uid !== 0 || (isWritable && (isFile || (mode & MODE.sticky) === 0));
}

/** Why keepalived does not run an existing file, as a clause. */
function refusalOf(file: ProgramFile, account: Account, { isSecure, machine }: ScriptRules): string | undefined {
  const parts = [file, ...file.directories];
  if (!file.isFile || !parts.every((part) => mayExecute(part, account))) return `its user cannot execute ${file.path}`;

  const interpreter = /^#![ \t]*([^ \t\n]+)/.exec(file.text ?? "")?.[1];
  if (file.text !== undefined && (interpreter === undefined || machine.fileAt(interpreter) === undefined))
    return `the first line of ${file.path} names no installed interpreter`;

  const becomesRoot = (file.uid === 0 && file.mode & MODE.setUid) || (file.gid === 0 && file.mode & MODE.setGid);
  const isPrivileged = account.uid === 0 || account.gid === 0 || Boolean(becomesRoot);
  const insecure = isSecure && isPrivileged ? parts.find(othersMayChange) : undefined;
  return insecure && `it is insecure, since a user other than root can change ${insecure.path}`;
}

/** Guesses from a script's text whether it stops keepalived. The name or pid of keepalived may be in a variable. */
function stopsKeepalived(text: string): boolean {
  const lines = text.split("\n").filter((line) => !/^\s*#/.test(line));
  const naming = lines.filter((line) => DAEMON.test(line));
  const variables = naming.flatMap((line) => /\b(\w+)(?: ?=| in )/.exec(line)?.[1] ?? []);
  const namesDaemon = (line: string) => DAEMON.test(line) || line.split(/\W+/).some((word) => variables.includes(word));
  return lines.some((line) => STOPS.test(line) && namesDaemon(line));
}

function remarkOn(words: readonly string[], file: ProgramFile, { machine }: ScriptRules): Judgement | undefined {
  // An interpreter has its script among its arguments.
  const named = words.slice(1).map((word) => (word.startsWith("/") ? machine.fileAt(word)?.text : undefined));
  if (stopsKeepalived([words.join(" "), file.text, ...named].join("\n")))
    return changed(
      "Warning: it seems to stop keepalived, which no longer moves the addresses. Let a check without a weight exit with 1 instead.",
    );

  const hasOperator = words.some((word) => SHELL_OPERATOR.test(word));
  return hasOperator ? taken("The shell operators are plain arguments, as in keepalived.") : undefined;
}

/**
 * Converts the command of a script. keepalived runs a program without a shell; only a redirection such as
 * `</dev/tcp/HOST/PORT` gets a shell.
 */
function judgeCommand(text: string, account: Account, rules: ScriptRules): JudgedScript {
  const { machine, isSecure } = rules;
  const words = (text.match(ARGUMENT) ?? []).map(unquoted);
  const [program, ...args] = words;
  if (program === undefined) return leftOut("it has no command");
  if (program.startsWith("<")) return { script: { command: text }, judgement: undefined };

  const paths = (program.includes("/") ? ["/"] : SYSTEM_PATH).map((directory) => resolve(directory, program));
  const candidates = paths.flatMap((path) => {
    const file = machine.fileAt(path);
    return file === undefined ? [] : { path, file };
  });
  const found = candidates.find(({ file }) => mayExecute(file, account)) ?? candidates[0];
  if (found === undefined) {
    if (!rules.isElsewhere(program)) return leftOut("its program does not exist");
    if (isSecure)
      return {
        judgement: changed(
          `Left out: ${program} may be insecure. Copy it here with its owner and mode, and import again.`,
        ),
      };

    const judgement = changed(`This machine has no ${program}. Make sure that keepalived runs it on its node.`);
    return { script: { command: shellWords(...words) }, judgement };
  }

  const refusal = refusalOf(found.file, account, rules);
  if (refusal !== undefined) return leftOut(refusal);

  // With script security, use the target of a link: only the target was checked, and another user might replace the
  // link.
  const path = isSecure ? found.file.path : found.path;
  const command = shellWords(SYSTEM_PATH.includes(dirname(found.path)) ? program : path, ...args);
  return { script: { command }, judgement: remarkOn(words, found.file, rules) };
}

/** Converts a script, unless keepalived would not run it. `owner` has the user and group that it names, if any. */
export function judgeScript(text: string, owner: readonly string[], rules: ScriptRules): JudgedScript {
  const { machine, defaultUser, isSecure } = rules;
  const fallback = isSecure || machine.accountOf(SCRIPT_USER) !== undefined ? SCRIPT_USER : "root";
  const [user = fallback, group] = owner.length > 0 ? owner : defaultUser;
  const account = machine.accountOf(user, group);
  if (account === undefined)
    return leftOut(user === SCRIPT_USER ? `there is no user ${user}` : "its user or group is not a local one");

  const { script, judgement } = judgeCommand(text, account, rules);
  if (script === undefined) return { judgement };

  const losesGroup = account.gid !== machine.accountOf(user)?.gid && judgement?.verdict !== "changed";
  return {
    script: user === "root" ? script : { ...script, user },
    judgement: losesGroup ? changed(`It runs with the groups of ${user}, instead of ${group}.`) : judgement,
  };
}
