// Reads the flags of `systole web` that describe a reverse proxy.

import { isIP } from "node:net";
import { SystoleError } from "../../../os/errors.ts";
import type { ProxyOptions } from "../../../web/auth/origin.ts";

export interface ProxyFlags {
  readonly publicUrl?: string;
  readonly trustedProxy?: string;
}

/** What a cookie's path can hold. */
const PATH = /^[\w.~/-]*$/;

export function readProxyFlags({ publicUrl, trustedProxy }: ProxyFlags): ProxyOptions {
  const trustedProxies = trustedProxy?.split(",").map((address) => address.trim());
  if (trustedProxies?.some((address) => isIP(address) === 0))
    throw new SystoleError("usage", `--trusted-proxy is "${trustedProxy}". Give IP addresses, such as 127.0.0.1,::1.`);
  return { trustedProxies, publicUrl: publicUrl === undefined ? undefined : parsePublicUrl(publicUrl) };
}

function parsePublicUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === "http:")
    throw new SystoleError(
      "tls-required",
      "--public-url begins with http:, so tokens would cross the network unencrypted. Use https:.",
    );
  if (url?.protocol !== "https:" || url.href !== url.origin + url.pathname || !PATH.test(url.pathname))
    throw new SystoleError(
      "usage",
      "--public-url is not valid. Give a host and perhaps a port and a path, such as https://ha.example.com/console/.",
    );
  return new URL(url.href.replace(/\/*$/, "/"));
}
