// `node:tty`: a plugin has no terminal.

import { unavailable } from "../errors.ts";

export const isatty = (): boolean => false;
export const ReadStream = unavailable("tty.ReadStream", "A plugin has no terminal.");
export const WriteStream = unavailable("tty.WriteStream", "A plugin has no terminal.");

export default { isatty, ReadStream, WriteStream };
