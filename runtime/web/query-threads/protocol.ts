// The messages between the server and a query thread.

import type { ApiFailure } from "../contract.ts";

export interface QueryRequest {
  /** The control socket of the node to ask. */
  readonly socket: string;
  readonly name: string;
  readonly input: unknown;
  /** Set for an administrator: failures quote the output of services. */
  readonly keepOutput?: boolean;
  readonly aclUser?: string | undefined;
}

export interface ToQueryThread extends QueryRequest {
  readonly id: number;
}

/** The result is JSON, because parsing is faster than a structured clone. */
export type FromQueryThread = { readonly id: number } & (
  | { readonly json: string }
  | { readonly failure: ApiFailure }
  /** Any error but a SystoleError. */
  | { readonly bug: Error }
);
