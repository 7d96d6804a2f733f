// Explains why a server cannot listen on its port.

import { errorText, SystoleError, systemCode } from "../errors.ts";

export function listenError(
  error: unknown,
  { name, address, port }: { readonly name: string; readonly address: string; readonly port: number },
): SystoleError {
  const at = `${address} port ${port}`;
  switch (systemCode(error)) {
    case "EADDRINUSE":
      return new SystoleError("port-used", `${at} is in use, so ${name} does not start. Choose another port.`);
    case "EACCES":
      return new SystoleError(
        "port-permission",
        `${at} needs more permissions than this user has. Use a port above 1023.`,
      );
    case "EADDRNOTAVAIL":
    case "ENOTFOUND":
      return new SystoleError("address-missing", `This machine has no address ${address}, so ${name} does not start.`);
    default:
      return new SystoleError(
        "socket-failed",
        `${at} cannot be opened, so ${name} does not start (${errorText(error)}).`,
      );
  }
}
