// Turns the failure of an S3 request into an error with a stable code and a remedy. Replies can
// quote credentials, so these errors have no `cause`, and hide them in the text that they repeat.
import { RingletError } from "../../../base/errors.ts";
import { realNow } from "../real-time.ts";
import { isRegion, type S3Location } from "./bucket-options.ts";
import type { HttpReply } from "./http-client.ts";
import type { Credentials, S3Address } from "./s3-access.ts";
import { readError } from "./s3-xml.ts";

export type Action = "create" | "write" | "read" | "list" | "delete";

export interface Attempt {
  readonly location: S3Location;
  readonly address: S3Address;
  readonly credentials: Credentials;
  readonly action: Action;
}

/** Returns true if a reply says that the credentials were valid, but have expired. */
export const hasExpired = (reply: HttpReply): boolean =>
  /^(ExpiredToken|TokenRefreshRequired)$/.test(readError(reply.body)?.code ?? "");

/** Explains a reply that is not the expected one. */
export function replyError(attempt: Attempt, reply: HttpReply): RingletError {
  const { location, address, credentials, action } = attempt;
  const { status, headers } = reply;
  const error = readError(reply.body);
  const code = error?.code ?? "";
  const detail = `HTTP ${status}${code && ` ${shown(code, credentials)}`}`;
  const store = storeOf(attempt);
  const bucket = `the bucket ${location.url}`;
  const fail = (kind: string, message: string) => new RingletError(`BUCKET_${kind}`, message);

  if (error !== undefined && (status === 501 || code === "NotImplemented")) {
    const feature = action === "create" ? "conditional writes (If-None-Match)" : "a request";
    return fail(
      "UNSUPPORTED",
      `${store} does not implement ${feature} that Ringlet needs for ${bucket} (${detail}). Upgrade the store, or use another one.`,
    );
  }
  const isRenewable = location.credentials === "aws" && hasExpired(reply);
  const isTemporary = TEMPORARY_STATUSES.has(status) || TEMPORARY_CODES.has(code);
  if ((status >= 500 && status !== 501) || isTemporary || isRenewable) {
    return fail(
      "UNAVAILABLE",
      `${store} could not ${action} objects in ${bucket} (${detail}). If this continues, check the store's status, limits and free space.`,
    );
  }
  if (code === "RequestTimeTooSkewed") {
    const seconds = Math.round((realNow() - Date.parse(headers.date ?? "")) / 1000);
    const amount = seconds ? `${Math.abs(seconds)} s ${seconds > 0 ? "ahead" : "behind"}` : "wrong";
    return fail(
      "CLOCK",
      `${store} refuses requests for ${bucket}, because this machine's clock is ${amount} (${detail}). Synchronize the clocks, for example with NTP.`,
    );
  }
  const region = shown(String(headers["x-amz-bucket-region"] ?? error?.region ?? ""), credentials);
  const isRedirect = status >= 300 && status < 400;
  if (isRegion(region) && region !== address.region && (isRedirect || REGION_CODES.has(code))) {
    return fail(
      "ENDPOINT",
      `The bucket ${location.url} is in the region ${region}, not ${address.region} (${detail}). Set the parameter region=${region} in its URL${address.isAws ? "" : ", and use that region's endpoint"}.`,
    );
  }
  if (isRedirect) {
    return fail(
      "ENDPOINT",
      `${store} redirects requests for ${bucket} (${detail}), and Ringlet does not send credentials elsewhere. Check the region and the endpoint, including http:// or https://.`,
    );
  }
  if (error === undefined) {
    return fail(
      "ENDPOINT",
      `${store} did not reply like an S3 store to a request to ${action} objects in ${bucket} (${detail}). Check that the endpoint is the address of the S3 API and not of a console, and check any proxy in between.`,
    );
  }
  if (status === 401 || CREDENTIAL_CODES.has(code) || hasExpired(reply)) {
    const source =
      location.credentials === "aws"
        ? "the role or profile"
        : `AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and ${credentials.sessionToken ? "" : "for temporary credentials "}AWS_SESSION_TOKEN`;
    return fail(
      "CREDENTIALS",
      `${store} refuses the credentials for ${bucket} (${detail}). Check ${source}. If they are right, check the endpoint and the region.`,
    );
  }
  if (code === "NoSuchBucket") {
    return fail(
      "MISSING",
      `${store} has no bucket named ${location.bucket} (${detail}). Check the name in ${location.url}, or create the bucket: Ringlet does not create it.`,
    );
  }
  if (status === 403) {
    return fail(
      "DENIED",
      `The credentials may not ${action} objects in ${bucket} (${detail}). Allow s3:ListBucket on the bucket, and s3:GetObject, s3:PutObject and s3:DeleteObject on the objects under the prefix.`,
    );
  }
  if (code === "NoSuchKey" && action === "list") {
    return fail(
      "ENDPOINT",
      `${store} took the name of ${bucket} for an object (${detail}). Remove the bucket's name from the endpoint.`,
    );
  }
  const reason = error.message ? `: ${shown(error.message, credentials)}` : "";
  return fail(
    "REFUSED",
    `${store} refuses to ${action} objects in ${bucket} (${detail}${reason}). Check the URL and the bucket's settings.`,
  );
}

/** Explains a request that got no whole reply. */
export function networkError(attempt: Attempt, error: unknown): RingletError {
  const { code: given, name, message } = error as NodeJS.ErrnoException;
  const code = String(given ?? name);
  const start = `${storeOf(attempt)} is unreachable for the bucket ${attempt.location.url} (${code}).`;
  if (/CERT|SELF_SIGNED|UNABLE_TO_VERIFY/.test(code)) {
    return new RingletError(
      "BUCKET_ENDPOINT",
      `${start} Its TLS certificate is not valid. Check the endpoint, or set NODE_EXTRA_CA_CERTS to the file of a private certificate authority.`,
    );
  }
  if (/wrong.version.number|packet.length.too.long/i.test(`${code} ${message}`)) {
    return new RingletError(
      "BUCKET_ENDPOINT",
      `${start} It does not use TLS on this port. Check the port, or start the endpoint with http://.`,
    );
  }
  const remedy =
    code === "NotCapable"
      ? "Run Deno with --allow-net."
      : "Check the endpoint, the network, and that the store is running.";
  return new RingletError("BUCKET_UNAVAILABLE", `${start} ${remedy}`);
}

/** S3 replies 409 to racing conditional writes, and R2 429 to frequent writes of one object. */
const TEMPORARY_STATUSES: ReadonlySet<number> = new Set([408, 409, 429, 499]);
/** The last two mean that the body was damaged on its way. */
const TEMPORARY_CODES: ReadonlySet<string> = new Set([
  ...["InternalError", "SlowDown", "RequestTimeout", "BadDigest", "IncompleteBody"],
]);
const REGION_CODES: ReadonlySet<string> = new Set([
  ...["AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegion"],
]);
const CREDENTIAL_CODES: ReadonlySet<string> = new Set([
  ...["InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthorizationHeaderMalformed"],
  ...["InvalidToken", "InvalidTokenId", "InvalidSecurity"],
]);

const MAX_SHOWN_CHARACTERS = 200;

const storeOf = ({ address }: Attempt): string => `The store at ${new URL(address.base).origin}`;

/** Makes text from a reply safe for a message. */
function shown(text: string, { accessKeyId, secretAccessKey, sessionToken }: Credentials): string {
  let safe = text.replace(/Signature=\w+/gi, "[hidden]");
  for (const secret of [sessionToken, secretAccessKey, accessKeyId]) {
    if (!secret) continue;
    safe = safe.replaceAll(secret, "[hidden]").replaceAll(encodeURIComponent(secret), "[hidden]");
  }
  return safe.slice(0, MAX_SHOWN_CHARACTERS).replace(/[\p{C}\s]+/gu, " ");
}
