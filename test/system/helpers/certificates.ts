// Generates test certificates with openssl in a temporary directory. No key outlives its test.
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** The paths of a certificate and of its key. */
export interface Pair {
  readonly cert: string;
  readonly key: string;
}

/** Creates a temporary directory that is removed when the test finishes. */
export function testDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "ringlet-tls-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** A certificate authority. */
export class Authority {
  readonly #directory: string;
  readonly #name: string;
  readonly #own: Pair;
  readonly #isIntermediate: boolean;

  /** Creates a root authority, unless `issued` is the certificate of an intermediate one. */
  constructor(directory: string, name: string, issued?: Pair) {
    this.#directory = directory;
    this.#name = name;
    this.#isIntermediate = issued !== undefined;
    this.#own = issued ?? this.#paths(name);
    if (this.#isIntermediate) return;
    const { cert, key } = this.#own;
    openssl("req", "-x509", ...KEY, key, "-out", cert, "-subj", `/CN=${name}`, "-days", "30");
  }

  /** The path of the authority's own certificate. */
  get file(): string {
    return this.#own.cert;
  }

  /**
   * Issues a certificate for this machine that is valid for `days` days. A negative number gives an
   * expired certificate.
   */
  issue(name: string, { days = 30, extension = "" } = {}): Pair {
    const pair = this.#paths(`${this.#name}-${name}`);
    const request = `${pair.key}.csr`;
    const extensions = `${pair.key}.ext`;
    writeFileSync(extensions, `subjectAltName=DNS:localhost,IP:127.0.0.1\n${extension}\n`);
    openssl("req", ...KEY, pair.key, "-out", request, "-subj", `/CN=${name}`);
    openssl(
      ...["x509", "-req", "-in", request, "-CA", this.#own.cert, "-CAkey", this.#own.key],
      ...["-days", String(days), "-extfile", extensions, "-out", pair.cert],
    );
    if (this.#isIntermediate) appendFileSync(pair.cert, readFileSync(this.#own.cert));
    return pair;
  }

  /** Creates an intermediate authority. The certificate files that it issues hold the chain. */
  intermediate(name: string): Authority {
    const issued = this.issue(name, { extension: "basicConstraints=critical,CA:TRUE" });
    return new Authority(this.#directory, name, issued);
  }

  /** Issues a certificate whose validity starts and ends the given numbers of seconds from now. */
  issueFor(name: string, fromSeconds: number, toSeconds: number): Pair {
    const pair = this.issue(name);
    const [config, index] = [`${pair.key}.cnf`, `${pair.key}.index`.replaceAll("\\", "/")];
    const lines = [`database=${index}`, `serial=${index}.serial`, "policy=names"];
    writeFileSync(index, "");
    writeFileSync(config, ["[own]", ...lines, "[names]", "commonName=supplied", ""].join("\n"));
    const date = (seconds: number) =>
      new Date(Date.now() + seconds * 1000).toISOString().replace(/[-:T]|\.\d+/g, "");
    openssl(
      ...["ca", "-batch", "-notext", "-rand_serial", "-md", "sha256"],
      ...["-config", config, "-name", "own", "-cert", this.#own.cert, "-keyfile", this.#own.key],
      ...["-startdate", date(fromSeconds), "-enddate", date(toSeconds)],
      ...["-in", `${pair.key}.csr`, "-outdir", this.#directory, "-out", pair.cert],
    );
    return pair;
  }

  #paths(name: string): Pair {
    const path = join(this.#directory, name);
    return { cert: `${path}.pem`, key: `${path}.key` };
  }
}

/** The openssl arguments that generate a key without a passphrase. The output path must follow. */
const KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout"];

function openssl(...args: readonly string[]): void {
  execFileSync("openssl", args, { stdio: ["ignore", "ignore", "pipe"] });
}
