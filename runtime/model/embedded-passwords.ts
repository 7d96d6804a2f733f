// Finds and redacts passwords embedded in text: `--password x`, `DB_PASSWORD='x y'`, `?token=x`, `mysql://user:x@host`.
//
// The text's syntax is unknown. If the end of a password is ambiguous, the longest reading is masked, and every reading
// counts as a secret. Runs in linear time: a matched password is not scanned again, and no pattern is retried within a
// word.

export const REDACTED = "******";

/** The range to mask, and the values that a program might read as the password. */
interface Found {
  readonly start: number;
  readonly end: number;
  readonly readings: readonly string[];
}

const WORD = /[\w-]+/g;
/** A word that matches this announces a secret value. Such a word is called a mark here. */
const MARK = /pass|pwd|secret|token|credential|(?:api|auth|access|private)[_-]?key/i;
/**
 * The marks whose value is always a password. After any other mark, a number is a setting and a path names a file:
 * `--token-ttl 3600`, `--password-file /etc/db`.
 */
const PASSWORD = /pass(?:w(?:or)?d|phrase)$/i;
/** What stands between a mark and its value: the closing quote of the name, blanks, and "=" or ":". */
const SEPARATOR = /(\\?["'])?(\s*)(?:([=:])\s*)?/y;
/** The start of a value that only says where the secret is stored: a secret reference, or (group 1) a path. */
const ELSEWHERE = /["']?(?:cluster:|file:|env:|(\/))/y;
/** A quote that opens before the name: `'DB_PASSWORD=x y'`. Searched within a bounded window. */
const QUOTE_BEFORE = /(["'])[\w.=-]*$/;
const LONGEST_NAME = 64;
const NEXT_PAIR = /[\w.-]{1,64}=/y;
const END_OF_URL = /\s|:\/\//g;
const END_OF_PHRASE = /[,;.:)\]}]{0,8}(?:\s|$)/y;

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

/** Redacts a configured value. A quoted password may span lines. */
export function redactPasswordsInValue(value: string): string {
  return masked(masked(value, logins), markedValues);
}

/** Redacts a message or log line by line, so that an unclosed quote masks only its own line. */
export function redactPasswords(text: string): string {
  return text.split("\n").map(redactPasswordsInValue).join("\n");
}

/** The passwords embedded in a value, both as written and as a program receives them. */
export function embeddedPasswords(value: string): string[] {
  const found = [...logins(value), ...markedValues(masked(value, logins)), ...markedValues(value)];
  return [...new Set(found.flatMap(({ readings }) => readings))].filter((one) => one !== "" && !one.includes(REDACTED));
}

function masked(text: string, find: (text: string) => Iterable<Found>): string {
  let result = "";
  let copied = 0;
  for (const { start, end } of find(text)) {
    result += text.slice(copied, start) + REDACTED;
    copied = end;
  }
  return result + text.slice(copied);
}

/** `user:password` in URLs. Users often leave `@` and `/` in a password unescaped. */
function* logins(text: string): Generator<Found> {
  for (const { index } of text.matchAll(/:\/\//g)) {
    const start = index + "://".length;
    const url = text.slice(start, matchAt(END_OF_URL, text, start)?.index);
    const first = url.indexOf("@");
    if (first < 1) continue;
    const [authority = ""] = url.split("/", 1);
    const colon = authority.indexOf(":");
    // The "@" belongs to the path, and there is no login: `https://host:8080/@user`.
    const isHost = first > authority.length && (colon < 0 || /(?::\d+|[\]}])$/.test(authority));
    if (isHost) continue;
    const hasPassword = colon >= 0 && colon < first;
    const query = url.indexOf("?", first);
    const beforeQuery = query >= 0 && url.includes("=", query) ? url.slice(0, query) : url;
    const last = (hasPassword ? beforeQuery : authority).lastIndexOf("@");
    const ends = hasPassword ? [last, Math.max(first, authority.lastIndexOf("@"))] : [];
    yield { start, end: start + last, readings: ends.map((end) => url.slice(colon + 1, end)) };
  }
}

/** The values that follow a mark, as in `--password x` or `token=x`. */
function* markedValues(text: string): Generator<Found> {
  if (!MARK.test(text)) return;

  const openQuoteAt = quoteTracker(text);
  let read = 0;
  for (const { 0: name, index } of text.matchAll(WORD)) {
    const end = index + name.length;
    // The last word of a value can mark the next: `--ask-pass --token x`.
    if (end < read || !MARK.test(name)) continue;

    const [separator = "", nameQuote, blanks, sign] = matchAt(SEPARATOR, text, end) ?? [];
    if (!marks(name, sign, blanks !== "")) continue;

    const start = end + separator.length;
    const isPassword = PASSWORD.test(name);
    const elsewhere = matchAt(ELSEWHERE, text, start);
    // Skip references and paths. After a mark such as `password`, a leading "/" may be part of the password.
    if (elsewhere !== null && !(isPassword && elsewhere[1] !== undefined)) continue;

    const before = text.slice(Math.max(read, index - LONGEST_NAME), index);
    const openQuote = sign === "=" && nameQuote === undefined ? QUOTE_BEFORE.exec(before)?.[1] : undefined;
    const outerQuote = openQuoteAt(start);
    const found = valueAt(text, start, {
      openQuote,
      delimiter: /[?&;,]$/.exec(before)?.[0].replace("?", "&"),
      isJson: sign === ":" && nameQuote !== undefined,
      outerQuote: outerQuote === openQuote ? undefined : outerQuote,
    });
    if (found.end <= found.start) continue;

    read = found.end;
    yield isPassword ? found : { ...found, readings: found.readings.filter((one) => !/^\d+$/.test(one)) };
  }
}

/** Returns the shell quote that is open at a position. Positions must not decrease. */
function quoteTracker(text: string): (position: number) => string | undefined {
  let quote: string | undefined;
  let at = 0;
  return (position) => {
    for (; at < position; at += 1) {
      const character = text.charAt(at);
      if (character === "\\" && quote !== "'") at += 1;
      else if (character === quote) quote = undefined;
      else if (character === '"' || character === "'") quote ??= character;
    }
    return quote;
  };
}

/**
 * Whether a mark announces a value, given the `sign` ("=" or ":") or blank after it. An option such as `--token`
 * announces the next word. Before a colon, the mark must end the name: `token-service: stopped` has no secret.
 */
function marks(name: string, sign: string | undefined, hasBlank: boolean): boolean {
  if (name.startsWith("-")) return sign !== undefined || hasBlank;
  if (sign !== ":") return sign === "=";
  const last = name.split("-").slice(/-key$/i.test(name) ? -2 : -1);
  return MARK.test(last.join("-"));
}

/** The context that determines where a value ends. */
interface Syntax {
  /** The quote around both name and value. */
  readonly openQuote: string | undefined;
  /** The separator between the pairs of a list: `a=1;password=x;b=2`. */
  readonly delimiter: string | undefined;
  readonly isJson: boolean;
  /** The quote around a whole command, whose end is also that of the value. */
  readonly outerQuote: string | undefined;
}

function valueAt(text: string, start: number, syntax: Syntax): Found {
  // Already masked: the punctuation after it belongs to the sentence.
  const afterMask = start + REDACTED.length;
  const isLast = text.charAt(afterMask) === syntax.outerQuote || matchAt(END_OF_PHRASE, text, afterMask) !== null;
  if (text.startsWith(REDACTED, start) && isLast && syntax.openQuote === undefined)
    return { start, end: afterMask, readings: [] };
  const { end, word } = nestedStringAt(text, start, syntax) ?? shellWordAt(text, start, syntax);
  const written = text.slice(start, end);
  const [opening = ""] = syntax.openQuote === undefined ? (/^\\?["']/.exec(written) ?? []) : [];
  const quote = syntax.openQuote ?? opening;
  const isClosed = written.length > opening.length && written.endsWith(quote);
  const inner = written.slice(opening.length, written.length - (isClosed ? quote.length : 0));
  // An unquoted value may be the first of a list: `password=x&user=y`.
  const shortest = opening === "" ? word.split(/[\s"'&,;]/, 1) : [];
  const readings = [inner, word, ...shortest];
  return { start: start + opening.length, end: start + opening.length + inner.length, readings };
}

/** Where a value ends, and the value without its quotes and escapes. */
interface Word {
  readonly end: number;
  readonly word: string;
}

/** A string inside a string: `"db --password \"x y\""`. */
function nestedStringAt(text: string, start: number, syntax: Syntax): Word | undefined {
  if (!text.startsWith('\\"', start) || syntax.openQuote !== undefined || syntax.outerQuote !== '"') return undefined;
  const close = text.indexOf('\\"', start + 2);
  if (close < 0) return { end: text.length, word: text.slice(start + 2) };
  return { end: close + 2, word: text.slice(start + 2, close) };
}

/** Reads a word as a shell does. An open quote runs to the end. */
function shellWordAt(text: string, start: number, syntax: Syntax): Word {
  let quote = syntax.openQuote;
  let word = "";
  let at = start;
  for (; at < text.length; at += 1) {
    const character = text.charAt(at);
    if (character === "\\" && quote !== "'") {
      at += 1;
      word += text.charAt(at);
    } else if (character === quote) {
      quote = undefined;
      if (syntax.isJson || matchAt(END_OF_PHRASE, text, at + 1) !== null) return { end: at + 1, word };
    } else if (quote !== undefined) word += character;
    else if (endsWord(text, at, start, syntax)) break;
    else if (character === '"' || character === "'") quote = character;
    else word += character;
  }
  return { end: Math.min(at, text.length), word };
}

function endsWord(text: string, at: number, start: number, { delimiter, isJson, outerQuote }: Syntax): boolean {
  const character = text.charAt(at);
  if (/\s/.test(character) || (isJson && /[,}]/.test(character))) return true;
  if (character === delimiter) return matchAt(NEXT_PAIR, text, at + 1) !== null;
  return at > start && character === outerQuote && matchAt(END_OF_PHRASE, text, at + 1) !== null;
}
