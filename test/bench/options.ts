// Parses benchmark options.

/** The argument after `--NAME`. */
export function textOption(options: readonly string[], name: string): string | undefined {
  const at = options.indexOf(`--${name}`);
  return at < 0 ? undefined : (options[at + 1] ?? "");
}

/** `--NAME 1,2,3` */
export function numbersOption(
  options: readonly string[],
  name: string,
  otherwise: readonly number[],
): readonly number[] {
  const text = textOption(options, name);
  if (text === undefined) return otherwise;
  if (!/^[\d.]+(,[\d.]+)*$/.test(text)) throw new Error(`--${name} takes numbers, not "${text}".`);
  return text.split(",").map(Number);
}

/** `--NAME 1` */
export function numberOption(options: readonly string[], name: string, otherwise: number): number {
  return numbersOption(options, name, [])[0] ?? otherwise;
}
