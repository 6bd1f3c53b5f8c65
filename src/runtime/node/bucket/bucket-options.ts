// Parses and checks a bucket's URL and key, without I/O. Both may contain secrets by mistake, so a
// message repeats only the parts that are known to be something else.
import { posix, win32 } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import { nearestOf } from "../../../base/nearest.ts";

export type BucketLocation = S3Location | DirectoryLocation;

export interface S3Location {
  readonly kind: "s3";
  /** The normalized URL, which parses to the same location. */
  readonly url: string;
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** The store's URL, without a trailing slash. */
  readonly endpoint?: string;
  readonly region?: string;
  /** Whether the bucket's name is part of the path or of the host name. */
  readonly style?: "path" | "virtual";
  /** Present if the AWS SDK provides the credentials. */
  readonly credentials?: "aws";
  /** "env", "none", or the origin of an HTTP proxy. */
  readonly proxy?: string;
  /** The kind of server-side encryption that each upload requests. */
  readonly sse?: string;
  readonly "sse-kms-key-id"?: string;
}

export interface DirectoryLocation {
  readonly kind: "directory";
  /** The normalized URL, which parses to the same location. */
  readonly url: string;
  /** An absolute path. */
  readonly path: string;
}

/**
 * Parses `s3://name/prefix?endpoint=…&region=…` or `file:///path`. Percent escapes are decoded, and
 * any other `%` or `+` stands for itself. Throws RingletError BAD_SETTING.
 */
export function parseBucketUrl(
  given: string,
  isWindows = process.platform === "win32",
): BucketLocation {
  const text = unwrapped(given);
  if (/[\p{C}\u2028\u2029]/u.test(text)) {
    throw badUrl("contains a line break or an invisible character. Remove it.");
  }
  const [, scheme = "", rest = ""] = /^([a-z][a-z\d+]+):(.*)$/i.exec(text) ?? [];
  if (/^(s3|file)$/i.test(scheme) && rest.includes("#")) {
    throw badUrl("contains #. Remove the comment, or write %23 if # is part of a name.");
  }
  if (/^s3$/i.test(scheme)) return parseS3(rest);
  if (/^file$/i.test(scheme)) return parseDirectory(rest, isWindows);
  if (/^(gs|gcs)$/i.test(scheme)) throw unsupported("Google Cloud Storage (gs://)");
  if (/^(az|azure|azblob|abs|abfss?|wasbs?)$/i.test(scheme)) throw unsupported(AZURE);
  if (/^https?$/i.test(scheme)) {
    refuseHost(/^\/*([^/:?]*)/.exec(rest)![1]!);
    throw badUrl(`is a web address. Write the bucket's name instead, as in ${S3_FORMS}`);
  }
  if (/^([/\\.]|[a-z]:[/\\])/i.test(text) && !text.includes("@")) {
    const path = (isWindows || /^[a-z]:/i.test(text) ? win32 : posix).resolve(text);
    throw badUrl(`is a path. For this directory, write ${fileUrl(path)}`);
  }
  throw badUrl("must have the form s3://name/prefix, or file:///path for a directory.");
}

/** The key is not stretched, so it must be too long to guess. */
const MIN_KEY_CHARACTERS = 32;

/**
 * Returns the encryption key without surrounding white space and quotes. Throws RingletError
 * BAD_SETTING if it is too short. An empty key is refused too, because it usually comes from an
 * unset variable.
 */
export function parseBucketKey(given: string): string {
  const key = unwrapped(given);
  if (key.length >= MIN_KEY_CHARACTERS) return key;
  throw badSetting(
    `The bucket key (bucketKey or RINGLET_BUCKET_KEY) ${key === "" ? "is empty" : "is too short"}. It needs at least ${MIN_KEY_CHARACTERS} characters. Generate one with "openssl rand -base64 32", and keep a copy: the data cannot be read without it.`,
  );
}

/** Returns the URL of a store without a trailing slash. `source` names the value in errors. */
export function parseEndpoint(text: string, source: string): string {
  if (text.includes("@")) throw hasCredentials(source);
  if (!/^https?:\/\//i.test(text)) {
    throw badSetting(
      `${source} must start with https://, or with http:// for a store without TLS, as in http://127.0.0.1:9000`,
    );
  }
  if (/[?#\s]/.test(text) || !URL.canParse(text)) {
    throw badSetting(
      `${source} must have the form https://host or https://host:port. In a bucket URL, separate parameters with &.`,
    );
  }
  const { origin, hostname, pathname } = new URL(text);
  refuseHost(hostname);
  return origin + pathname.replace(/\/+/g, "/").replace(/\/$/, "");
}

/** Checks the name of a region. `source` names the value in errors. */
export function parseRegion(text: string, source: string): string {
  if (isRegion(text)) return text;
  throw badSetting(
    `${source} must be the code of a region, such as eu-west-1 or auto. In a bucket URL, separate parameters with &.`,
  );
}

export const isRegion = (text: string): boolean => /^[\w-]{1,32}$/.test(text);

/** Removes surrounding white space, and the quotes that some readers of .env files leave. */
export const unwrapped = (text: string): string =>
  text
    .trim()
    .replace(/^(?:"(.*)"|'(.*)'|“(.*)”|‘(.*)’)$/s, "$1$2$3$4")
    .trim();

const AZURE = "Azure Blob Storage";
const S3_FORMS =
  "s3://name/prefix?region=eu-west-1 for AWS, or s3://name/prefix?endpoint=https://host for another store.";
const PARAMETERS = [
  "endpoint",
  "region",
  "style",
  "credentials",
  "proxy",
  "sse",
  "sse-kms-key-id",
] as const;
const ENCRYPTIONS = ["AES256", "aws:kms", "aws:kms:dsse"];
/** S3 allows 1,024 bytes for the prefix and an object's name together. */
const MAX_PREFIX_BYTES = 900;

function parseS3(rest: string): S3Location {
  // A secret key may contain slashes, so its @ can come after the first one.
  if (/^\/*[^/?]*(@|:.*@)/.test(rest)) throw hasCredentials("The bucket URL");
  const [path, query] = splitAt(rest, "?");
  if (/[&;]\s*\w+=/.test(path)) throw badUrl("needs ? before its first parameter.");
  const [bucket = "", ...folders] = path.split("/").map(unwrapped).filter(Boolean);
  if (!path.startsWith("//") || path.startsWith("///") || bucket === "") {
    throw badUrl("needs two slashes and then the bucket's name, as in s3://name/prefix.");
  }
  if (/:|\.amazonaws\.com$|\.r2\.cloudflarestorage\.com$/i.test(bucket)) {
    throw badUrl(`has a host or an ARN in place of the bucket's name. Write ${S3_FORMS}`);
  }
  if (!/^[a-z\d][a-z\d._-]{1,61}[a-z\d]$/.test(bucket)) {
    throw badUrl(
      "has an invalid bucket name. After s3://, write 3 to 63 lower-case letters, digits, hyphens or dots.",
    );
  }
  const names = folders.flatMap((folder) => decoded(folder).split("/")).filter(Boolean);
  if (names.some((name) => /^\.\.?$|[\p{C}\\]/u.test(name))) {
    throw badUrl(
      'has ".", "..", a backslash or a control character in its prefix. Write the prefix as in s3://name/apps/shop.',
    );
  }
  const prefix = names.map((name) => `${name}/`).join("");
  if (new TextEncoder().encode(prefix).length > MAX_PREFIX_BYTES) {
    throw badUrl(`has a prefix of more than ${MAX_PREFIX_BYTES} bytes. Use a shorter prefix.`);
  }
  const parameters = parseParameters(query);
  const search = PARAMETERS.filter((name) => name in parameters)
    .map((name) => `${name}=${encoded(parameters[name]!)}`)
    .join("&");
  const url = `s3://${[bucket, ...names.map(encoded)].join("/")}${search && `?${search}`}`;
  return { kind: "s3", url, bucket, prefix, ...parameters };
}

type S3Parameters = { -readonly [Name in (typeof PARAMETERS)[number]]?: S3Location[Name] & string };

function parseParameters(query: string): S3Parameters {
  const found: S3Parameters = {};
  for (const pair of query.split("&").filter((each) => each.trim() !== "")) {
    const [left, right] = splitAt(pair, "=");
    const name = left.trim().toLowerCase();
    const value = unwrapped(decoded(right));
    const source = `The parameter ${name} of the bucket URL`;
    if (Object.hasOwn(found, name)) throw badSetting(`${source} appears twice. Remove one.`);
    if (name === "endpoint") found.endpoint = parseEndpoint(value, source);
    else if (name === "region") found.region = parseRegion(value, source);
    else if (name === "style") {
      const style = value.toLowerCase();
      if (style !== "path" && style !== "virtual") {
        throw badSetting(`${source} must be path or virtual.`);
      }
      found.style = style;
    } else if (name === "credentials") {
      if (value.toLowerCase() !== "aws") {
        throw badSetting(`${source} must be aws, which selects a cloud role. ${USE_VARIABLES}`);
      }
      found.credentials = "aws";
    } else if (name === "proxy") found.proxy = parseProxy(value, source);
    else if (name === "sse") {
      const kind = ENCRYPTIONS.find((each) => each.toLowerCase() === value.toLowerCase());
      if (kind === undefined)
        throw badSetting(`${source} must be one of ${ENCRYPTIONS.join(", ")}.`);
      found.sse = kind;
    } else if (name === "sse-kms-key-id") {
      if (!/^[\w:/.-]{1,2048}$/.test(value)) {
        throw badSetting(`${source} must be the ID, the alias or the ARN of a KMS key.`);
      }
      found[name] = value;
    } else if (/^sse|kms|encryption/.test(name)) {
      throw badUrl(
        "has an unknown parameter. For server-side encryption, use sse and sse-kms-key-id.",
      );
    } else if (/key|secret|token|pass|signature|x-amz/.test(name)) {
      throw hasCredentials("The bucket URL");
    } else {
      const shown = pair.includes("=") && /^[a-z_;-]{1,19}$/.test(name) ? ` "${name}"` : "";
      throw badUrl(
        `has an unknown parameter${shown}${nearestOf(name, PARAMETERS)}. The parameters are ${PARAMETERS.join(", ")}.`,
      );
    }
  }
  if (found["sse-kms-key-id"] !== undefined) {
    found.sse ??= "aws:kms";
    if (found.sse === "AES256") throw badUrl("has sse-kms-key-id, which needs sse=aws:kms.");
  }
  return found;
}

function parseProxy(text: string, source: string): string {
  if (/^(env|none)$/i.test(text)) return text.toLowerCase();
  if (/^https?:\/\/[^@/?#]+\/?$/i.test(text) && URL.canParse(text)) return new URL(text).origin;
  throw badSetting(
    `${source} must be env, none or http://host:port. The URL is logged, so put a proxy with a password in HTTPS_PROXY or HTTP_PROXY, and write proxy=env.`,
  );
}

function parseDirectory(rest: string, isWindows: boolean): DirectoryLocation {
  if (rest.includes("?")) {
    throw badUrl("of a directory takes no parameters. Write %3F if ? is part of a name.");
  }
  if (/^\/\/[^/\\]*(@|:[^/\\].*@)/.test(rest)) throw hasCredentials("The bucket URL");
  const text = decoded(rest).replace(/^\/\/localhost(?=\/)/i, "");
  if (/\p{Cc}/u.test(text)) throw badUrl("contains a control character. Remove it.");
  const drive = /^[/\\]*([a-z]:[/\\].*)$/i.exec(text)?.[1];
  if (drive !== undefined && !isWindows) {
    throw badUrl("has a Windows drive letter. On this system, write file:///path.");
  }
  // On Windows, file://server/share is a network path.
  const isShare = isWindows && /^(\/\/)?[/\\]{2}\w[^/\\]*[/\\][^/\\]/.test(text);
  const local = text.replace(/^\/\//, "");
  const paths = isWindows ? win32 : posix;
  if (drive === undefined && !isShare && !paths.isAbsolute(local)) {
    const example = /^\.\.?([/\\]|$)/.test(local) ? fileUrl(paths.resolve(local)) : "file:///path";
    throw badUrl(`needs three slashes and an absolute path, as in ${example}`);
  }
  const path = paths.resolve(drive ?? (isShare ? text.replace(/^[/\\]+/, "//") : local));
  if (path === "/" || /^[a-z]:\\$/i.test(path)) {
    throw badUrl("names the root directory. Give the bucket its own, as in file:///srv/bucket.");
  }
  return { kind: "directory", url: fileUrl(path), path };
}

/** Returns the URL of an absolute POSIX or Windows path. */
function fileUrl(path: string): string {
  if (path.startsWith("/")) return `file://${encoded(path)}`;
  const slashed = encoded(path.replaceAll("\\", "/"));
  return slashed.startsWith("//") ? `file:${slashed}` : `file:///${slashed}`;
}

function refuseHost(host: string): void {
  if (/(^|\.)storage\.(googleapis|cloud\.google)\.com$|^console\.cloud\.google\.com$/i.test(host)) {
    throw unsupported("Google Cloud Storage");
  }
  if (/\.core\.windows\.net$/i.test(host)) throw unsupported(AZURE);
}

function splitAt(text: string, separator: string): [string, string] {
  const at = text.indexOf(separator);
  return at === -1 ? [text, ""] : [text.slice(0, at), text.slice(at + 1)];
}

const decoded = (text: string): string =>
  text.replace(/(%[\da-f]{2})+/gi, (escapes) => {
    try {
      return decodeURIComponent(escapes);
    } catch {
      return escapes;
    }
  });

/** Escapes only the characters that parsing would change, so that names stay readable. */
const encoded = (text: string): string =>
  text.replace(/[%?#&;"“‘\s\p{C}]/gu, encodeURIComponent).replaceAll("'", "%27");

const USE_VARIABLES = "Put access keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.";

const badSetting = (message: string): RingletError => new RingletError("BAD_SETTING", message);

const badUrl = (problem: string): RingletError => badSetting(`The bucket URL ${problem}`);

const hasCredentials = (source: string): RingletError =>
  badSetting(`${source} must not contain credentials, because it is logged. ${USE_VARIABLES}`);

const unsupported = (store: string): RingletError =>
  badSetting(
    `${store} is not supported as a bucket. Use S3 or a compatible store (s3://name/prefix), or a directory (file:///path).`,
  );
