// Signs S3 requests with AWS Signature Version 4 on the calling thread.
import { createHash, createHmac } from "node:crypto";
import { AwsV4Signer } from "aws4fetch";

/**
 * aws4fetch builds the canonical request and the headers. Its own hashing uses crypto.subtle, which
 * would make a home's lease wait for the application's work in the thread pool.
 */
export class S3Signer extends AwsV4Signer {
  override async signature(): Promise<string> {
    const scope = this.credentialString;
    const request = await this.canonicalString();
    const digest = createHash("sha256").update(request).digest("hex");
    const key = scope.split("/").reduce(hmac, Buffer.from(`AWS4${this.secretAccessKey}`));
    return hmac(key, ["AWS4-HMAC-SHA256", this.datetime, scope, digest].join("\n")).toString("hex");
  }
}

const hmac = (key: Buffer, text: string): Buffer => createHmac("sha256", key).update(text).digest();
