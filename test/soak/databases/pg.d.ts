// The part of the library `pg` that the soak uses. The library has no types of its own.

declare module "pg" {
  import { EventEmitter } from "node:events";

  export class Client extends EventEmitter {
    constructor(login: Readonly<Record<string, string>>);
    connect(): Promise<unknown>;
    query(text: string): Promise<unknown>;
  }

  export class Pool extends Client {}
}
