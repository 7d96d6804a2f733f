// Lists a container's configuration files and data directories. For a running container, these follow from its actual
// mounts; otherwise from the parameters and the image. Sources: podman-run(1), podman-volume-create(1).

import { matchesSchema, parseJson, type ResourcePaths, type Static, Type } from "systole/sdk";
import { resolvePath } from "../shared/path-names.ts";
import type { Ctx } from "./manifest.ts";
import { inspect, type Mount } from "./podman.ts";

/** Paths that hold no data: interfaces of the kernel, and sockets. */
const DISPOSABLE = /^\/((proc|sys|run|var\/run|dev\/(shm|log|null|zero|u?random|fuse|net))(\/|$)|dev\/?$)/;

/** The name that Podman generates for an anonymous volume. It differs at each start. */
const ANONYMOUS = /^[\da-f]{64}$/;

const Volume = Type.Object({
  Name: Type.String(),
  Driver: Type.String(),
  Mountpoint: Type.String(),
  Options: Type.Object({ device: Type.Optional(Type.String()), type: Type.Optional(Type.String()) }),
});

/** One field of `podman KIND inspect`. Undefined if there is no such object. */
async function query({ run }: Ctx, kind: string, name: string, field: string): Promise<unknown> {
  const args = [kind, "inspect", `--format={{json .${field}}}`, "--", name];
  return parseJson((await run("podman", args, { allowFailure: true })).stdout);
}

function optionValues({ params }: Ctx, name: string): string[] {
  const prefix = `--${name}=`;
  return params.options.flatMap((option) => (option.startsWith(prefix) ? option.slice(prefix.length) : []));
}

/** Parses a value of `--volume`. An overlay (`O`) counts as read-only, because writes to it are discarded. */
function parseVolume(text: string): Mount {
  const [Source = "", Destination = "", flags = ""] = (text.includes(":") ? text : `:${text}`).split(":");
  return { Source, Destination, RW: !/(^|,)(ro|O)(,|$)/.test(flags) };
}

/** Parses a value of `--mount`. */
function parseMount(text: string): Mount {
  const field = (names: string) => new RegExp(`(?:^|,)(?:${names})=([^,]*)`).exec(text)?.[1] ?? "";
  const isReadOnly = /(^|,)((ro|readonly)(=true)?|rw=false)(,|$)/.test(text);
  const RW = !isReadOnly && ["bind", "volume", ""].includes(field("type"));
  return { Source: field("src|source"), Destination: field("dst|dest|destination|target"), RW };
}

/**
 * The mounts that a start would make. `imageVolumes` are the image's `VOLUME`s: each gets an anonymous volume, unless
 * something is mounted there.
 */
function plannedMounts(ctx: Ctx, imageVolumes: readonly string[]): Mount[] {
  const mounts = [
    ...[...ctx.params.volumes, ...optionValues(ctx, "volume")].map(parseVolume),
    ...optionValues(ctx, "mount").map(parseMount),
    ...optionValues(ctx, "tmpfs").map((text) => parseMount(`type=tmpfs,target=${text.split(":")[0]}`)),
  ];
  if (optionValues(ctx, "image-volume").some((mode) => mode === "ignore" || mode === "tmpfs")) return mounts;

  const trimmed = (path: string) => path.replace(/\/+$/, "");
  const covered = mounts.map(({ Destination }) => trimmed(Destination));
  return [...mounts, ...imageVolumes.filter((path) => !covered.includes(trimmed(path))).map(parseVolume)];
}

/** The image's `VOLUME`s that no parameter mentions. */
export function unmountedVolumes(ctx: Ctx, mounts: readonly Mount[]): string[] {
  if (optionValues(ctx, "volumes-from").length > 0) return [];

  const declared = plannedMounts(ctx, []).map(({ Destination }) => resolvePath(Destination));
  const anonymous = mounts.filter(({ Name = "" }) => ANONYMOUS.test(Name)).map(({ Destination }) => Destination);
  return anonymous.filter((path) => !declared.includes(resolvePath(path)));
}

/** The local path of a volume. Empty for a volume on the network, in memory, or of a volume plugin. */
function locationOf({ Driver, Mountpoint, Options }: Static<typeof Volume>): string[] {
  const { device = Mountpoint, type } = Options;
  return Driver === "local" && type !== "tmpfs" && /^\/(?!\/)/.test(device) ? [device] : [];
}

async function dataPaths(ctx: Ctx, mounts: readonly Mount[]): Promise<string[]> {
  const sources = mounts.filter(({ RW }) => RW).map(({ Name, Source }) => (Name || Source).replace(ANONYMOUS, ""));
  const paths = sources.filter((source) => source.startsWith("/") && !DISPOSABLE.test(source));

  let directory: string | undefined;
  for (const name of sources.filter((source) => !source.startsWith("/"))) {
    // Some versions of Podman print a list.
    const [volume] = name === "" ? [] : [await query(ctx, "volume", name, "")].flat();
    // Compare the name, because Podman also finds a volume by a prefix of its name.
    if (matchesSchema(Volume, volume) && volume.Name === name) {
      paths.push(...locationOf(volume));
      continue;
    }

    // The volume does not exist yet, so list where Podman would create it.
    directory ??= (await ctx.run("podman", ["info", "--format={{.Store.VolumePath}}"])).stdout.trim();
    paths.push(name === "" ? directory : `${directory}/${name}/_data`);
  }
  return paths;
}

export async function paths(ctx: Ctx): Promise<ResourcePaths> {
  const { image } = ctx.params;
  const id = await query(ctx, "image", image, "ID");
  const files = {
    configuration: optionValues(ctx, "env-file"),
    ...(typeof id === "string" && { images: { [image]: id } }),
  };

  const container = await inspect(ctx, ctx.remainingMs() / 2);
  if (container?.isOwn && container.pid > 0) return { ...files, data: await dataPaths(ctx, container.mounts) };

  const volumes = await query(ctx, "image", image, "Config.Volumes");
  const known = { ...files, data: await dataPaths(ctx, plannedMounts(ctx, Object.keys(volumes ?? {}))) };
  if (volumes === undefined)
    return { ...known, incomplete: `This node lacks the image ${image}, which may have volumes.` };
  if (optionValues(ctx, "volumes-from").length === 0) return known;
  return { ...known, incomplete: "The volumes of --volumes-from are known only while the container runs." };
}
