// Joins two fake worlds: sends some of a plugin's connections to the servers of another one.

import type { FakeContext } from "../fakes.ts";
import type { Request } from "./capability-call.ts";

/** Performs a request with one of the two functions. */
export type Router = <Result>(
  request: Request,
  here: () => Promise<Result>,
  there: () => Promise<Result>,
) => Promise<Result>;

export function routed<Parameters>(
  local: FakeContext<Parameters>,
  other: FakeContext<unknown>,
  router: Router,
): FakeContext<Parameters> {
  const route =
    <Args extends unknown[], Result>(
      name: string,
      pick: (ctx: FakeContext<unknown>) => (...args: Args) => Promise<Result>,
    ) =>
    (...args: Args): Promise<Result> =>
      router(
        { name, args },
        () => pick(local)(...args),
        () => pick(other)(...args),
      );

  return {
    ...local,
    fetch: route("fetch", ({ fetch }) => fetch),
    http: { ...local.http, request: route("http.request", ({ http }) => http.request) },
    tcp: { ...local.tcp, connect: route("tcp.connect", ({ tcp }) => tcp.connect) },
    unix: { ...local.unix, connect: route("unix.connect", ({ unix }) => unix.connect) },
  };
}
