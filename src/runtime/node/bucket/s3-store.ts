// An object store under one prefix of an S3 bucket. Only a reply that the S3 API defines counts as a
// result, so that a proxy's page is never taken for a stored or a missing object.

import { createHash } from "node:crypto";
import { RingletError } from "../../../base/errors.ts";
import type {
  ListedObject,
  ListOptions,
  ObjectStore,
  ReplyMetadata,
  RequestOptions,
} from "../../../bucket/object-store.ts";
import { realNow } from "../real-time.ts";
import type { S3Location } from "./bucket-options.ts";
import { HttpClient, type HttpReply } from "./http-client.ts";
import {
  abandoned,
  checkObjectName,
  eachSlice,
  isObjectName,
  MAX_OBJECT_BYTES,
  tooLarge,
  within,
} from "./objects.ts";
import type { ProxyChoice } from "./proxy-choice.ts";
import type { CredentialSource, Credentials, S3Address } from "./s3-access.ts";
import { type Action, hasExpired, networkError, replyError } from "./s3-errors.ts";
import { S3Signer } from "./s3-signer.ts";
import { S3Timeouts } from "./s3-timeouts.ts";
import { readError, readListing } from "./s3-xml.ts";

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #location: S3Location;
  readonly #address: S3Address;
  readonly #source: CredentialSource;
  readonly #client: HttpClient;
  readonly #proxy: ProxyChoice;
  readonly #timeouts = new S3Timeouts();
  #isExpired = false;

  constructor(
    location: S3Location,
    address: S3Address,
    source: CredentialSource,
    proxy: ProxyChoice = {},
    letsProcessExit = false,
  ) {
    this.url = location.url;
    this.#location = location;
    this.#address = address;
    this.#source = source;
    this.#proxy = proxy;
    this.#client = new HttpClient(new URL(address.base), proxy.url, letsProcessExit);
  }

  async create(name: string, body: Uint8Array, options?: RequestOptions): Promise<boolean> {
    const sent = await this.#send("create", this.#pathOf(name), options, body).catch(
      async (error) => {
        // A store may refuse a large upload before it has read the body, and close the connection.
        // The reset then destroys its reply, possibly in every attempt.
        if (body.length > LARGE_BODY_BYTES && (await this.#isListed(name, options)))
          return undefined;
        throw error;
      },
    );
    if (sent === undefined || sent.reply.status === 412) return false;
    if (isStored(sent.reply)) return true;
    throw sent.error();
  }

  async put(name: string, body: Uint8Array, options?: RequestOptions): Promise<void> {
    const { reply, error } = await this.#send("write", this.#pathOf(name), options, body);
    if (!isStored(reply)) throw error();
  }

  async get(name: string, options?: RequestOptions): Promise<Uint8Array | undefined> {
    const { reply, error } = await this.#send("read", this.#pathOf(name), options);
    if (isMissing(reply)) return undefined;
    if (reply.status !== 200 || isPage(reply)) throw error();
    if (reply.body === undefined) throw tooLarge(name, this.url);
    return reply.body;
  }

  async list(prefix: string, options: ListOptions = {}): Promise<readonly ListedObject[]> {
    const { after = "", limit = Infinity } = options;
    const root = this.#location.prefix;
    const found: ListedObject[] = [];
    const tokens = new Set<string>();
    let from = after === "" ? "" : `&start-after=${escaped(root + after)}`;
    let slowestMs = 0;
    while (found.length < limit) {
      const most = Math.min(limit - found.length, MAX_PAGE_OBJECTS);
      const query = `?list-type=2&max-keys=${most}&prefix=${escaped(root + prefix)}${from}`;
      const { reply, error } = await this.#send("list", query, { ...options, target: prefix });
      slowestMs = Math.max(slowestMs, reply.waitedMs);
      const page = reply.status === 200 ? readListing(reply.body) : undefined;
      if (page === undefined) throw error();
      for (const { name: key, bytes } of page.objects) {
        // Omitting a key that the store has encoded differently would hide data.
        if (!key.startsWith(root + prefix)) throw error();
        const name = key.slice(root.length);
        if (name > after && isObjectName(name)) found.push({ name, bytes });
      }
      if (page.next === undefined) break;
      if (tokens.has(page.next)) throw error();
      tokens.add(page.next);
      from = `&continuation-token=${escaped(page.next)}`;
    }
    this.#timeouts.noteReply("list", prefix, slowestMs);
    // SeaweedFS sorts each folder separately.
    if (!options.keepsOrder) found.sort((a, b) => (a.name < b.name ? -1 : 1));
    return found.slice(0, limit);
  }

  async delete(name: string, options?: RequestOptions): Promise<void> {
    const { reply, error } = await this.#send("delete", this.#pathOf(name), options);
    const isDeleted = reply.status === 204 || (reply.status === 200 && isEmpty(reply));
    if (!isDeleted && !isMissing(reply)) throw error();
  }

  close(): void {
    this.#client.close();
  }

  /** Resolves to false if the object is missing or the listing fails. */
  async #isListed(name: string, options?: RequestOptions): Promise<boolean> {
    const found = await this.list(name, { ...options, limit: 1 }).catch(() => []);
    return found[0]?.name === name;
  }

  #pathOf(name: string): string {
    checkObjectName(name);
    return `/${(this.#location.prefix + name).split("/").map(escaped).join("/")}`;
  }

  /** Sends one request. Returns the reply, and a function that explains it as an error. */
  async #send(action: Action, path: string, options: SendOptions = {}, body?: Uint8Array) {
    const { signal, onReply, target = path } = options;
    const location = this.#location;
    const address = this.#address;
    const method = METHODS[action];
    const url = new URL(address.base + path);
    const credentials = await this.#credentials(signal);
    const attempt = { location, address, credentials, action, proxy: this.#proxy };
    const headers = await this.#headers(action, url, credentials, body);
    const maxBytes = action === "read" ? MAX_OBJECT_BYTES : MAX_DOCUMENT_BYTES;
    const timeoutMs = this.#timeouts.of(action, target);
    let reply: HttpReply;
    try {
      reply = await this.#client.send({ method, url, headers, body, maxBytes, timeoutMs, signal });
    } catch (error) {
      if (signal?.aborted) throw abandoned(this.url);
      if ((error as NodeJS.ErrnoException).code === "ETIMEDOUT") {
        this.#timeouts.noteTimeout(action, target, timeoutMs);
      }
      throw networkError(attempt, error);
    }
    // A fast page must not shorten the timeout for the rest of its listing.
    if (action !== "list") this.#timeouts.noteReply(action, target, reply.waitedMs);
    if (reply.status < 300) onReply?.(metadataOf(reply));
    const error = (): RingletError => {
      this.#isExpired ||= hasExpired(reply);
      return replyError(attempt, reply);
    };
    return { reply, error };
  }

  async #credentials(signal: AbortSignal | undefined): Promise<Credentials> {
    const isExpired = this.#isExpired;
    this.#isExpired = false;
    const late = () =>
      new RingletError(
        "BUCKET_UNAVAILABLE",
        `The AWS SDK provided no credentials for the bucket ${this.url} within ${CREDENTIALS_MS / 1000} s. Check the role of this instance, and the network.`,
      );
    try {
      return await within(CREDENTIALS_MS, this.#source(isExpired), late, signal);
    } catch (error) {
      throw signal?.aborted ? abandoned(this.url) : error;
    }
  }

  async #headers(
    action: Action,
    url: URL,
    { accessKeyId, secretAccessKey, sessionToken }: Credentials,
    body: Uint8Array | undefined,
  ): Promise<Record<string, string>> {
    const headers: Record<string, string> = {};
    if (action === "create") headers["if-none-match"] = "*";
    // Asks Tigris for consistency across regions. Other stores ignore the header.
    if (!this.#address.isAws) headers["x-tigris-consistent"] = "true";
    if (body !== undefined) {
      // The signature covers the body only through this checksum.
      const md5 = createHash("md5");
      await eachSlice([body], (slice) => md5.update(slice));
      headers["content-md5"] = md5.digest("base64");
      headers["content-type"] = "application/octet-stream";
      const { sse, "sse-kms-key-id": keyId } = this.#location;
      if (sse) headers["x-amz-server-side-encryption"] = sse;
      if (keyId) headers["x-amz-server-side-encryption-aws-kms-key-id"] = keyId;
    }
    const signed = await new S3Signer({
      method: METHODS[action],
      url: url.href,
      headers,
      accessKeyId,
      secretAccessKey,
      ...(sessionToken && { sessionToken }),
      service: "s3",
      region: this.#address.region,
      allHeaders: true,
      // The store refuses a signature with the fake time of a test.
      datetime: new Date(realNow()).toISOString().replace(/[:-]|\.\d+/g, ""),
    }).sign();
    // Proxies may change these two headers, so they are not signed.
    return {
      ...Object.fromEntries(signed.headers),
      ...(body && { "content-length": String(body.length) }),
      "accept-encoding": "identity",
    };
  }
}

interface SendOptions extends RequestOptions {
  /** Requests with the same target share a timeout. The default is the path. */
  readonly target?: string;
}

const METHODS = {
  create: "PUT",
  write: "PUT",
  read: "GET",
  list: "GET",
  delete: "DELETE",
} as const;

/** Servers read a body up to this size even if they refuse the request. */
const LARGE_BODY_BYTES = 64 * 1024;
const MAX_PAGE_OBJECTS = 1000;
/** Enough for a full page of the longest keys, with every character escaped. */
const MAX_DOCUMENT_BYTES = 8 * 1024 * 1024;
const CREDENTIALS_MS = 15_000;

function metadataOf({ headers }: HttpReply): ReplyMetadata {
  const expiry = /expiry-date="([^"]+)"/.exec(String(headers["x-amz-expiration"]))?.[1];
  const timeOf = (text = "") => Date.parse(text) || undefined;
  return { date: timeOf(headers.date), expiresAt: timeOf(expiry) };
}

const isPage = ({ headers }: HttpReply): boolean => /html/i.test(headers["content-type"] ?? "");

const isEmpty = ({ body }: HttpReply): boolean => body?.length === 0;

const isStored = (reply: HttpReply): boolean =>
  reply.status === 200 &&
  reply.headers.etag !== undefined &&
  (isEmpty(reply) || (!isPage(reply) && readError(reply.body) === undefined));

const isMissing = ({ status, body }: HttpReply): boolean =>
  status === 404 && readError(body)?.code === "NoSuchKey";

/** Escapes everything but the unreserved characters of RFC 3986, as the signature does. */
const escaped = (text: string): string =>
  encodeURIComponent(text).replace(
    /[!'()*]/g,
    (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`,
  );
