// Names the flag that `deno test` needs, before a module fails on the first of several missing permissions.

declare const Deno: { readonly permissions: { querySync(permission: { name: string }): { readonly state: string } } };

const PERMISSIONS = ["env", "read", "write", "run", "sys"];

if (PERMISSIONS.some((name) => Deno.permissions.querySync({ name }).state !== "granted")) {
  const text = "The test kits bundle the plugin and start its sandbox, which needs permissions. Run: deno test -A";
  throw new Error(text);
}

export {};
