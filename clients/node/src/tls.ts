// The relay's TLS settings: from the option ssl, or from the application's driver.

import { createPrivateKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { type DriverSsl, sslOfConnection, sslOfPgConfig, sslOfPool } from './driver-ssl.js';
import { refuse } from './message.js';
import { type Pool, transaction } from './pool.js';

type Pem = string | Uint8Array;

/** A subset of the option `ssl` of pg and mysql2. Certificates and keys are PEM contents, not paths. */
export interface SslOptions {
  /** The default is the CAs that Node.js trusts. */
  ca?: Pem | readonly Pem[];
  cert?: Pem;
  key?: Pem;
  passphrase?: string;
  /** The name that the certificate must have. The default is the URL's host. */
  servername?: string;
  minVersion?: tls.SecureVersion;
  /** `false` accepts any certificate. */
  rejectUnauthorized?: boolean;
  /** `false` accepts any host name in a trusted certificate. */
  verifyIdentity?: boolean;
}

type Verification = 'none' | 'ca' | 'full';

/** The field `tls` of the protocol's `start`. */
export interface RelayTls {
  verify: Verification;
  ca?: string;
  public_ca?: boolean;
  cert?: string;
  key?: string;
  server_name?: string;
  min_version?: string;
}

const supported = [
  'ca',
  'cert',
  'key',
  'passphrase',
  'servername',
  'minVersion',
  'rejectUnauthorized',
  'verifyIdentity',
];

/** Options of a pool that do not affect what it verifies. */
const harmless = ['require', 'requestCert', 'maxVersion'];

const replaceAdvice = 'give work the option ssl, which replaces the settings of the driver';

/** Returns the settings that the options give, false if they leave it to the URL, and undefined if they say nothing. */
export async function tlsOfOptions({
  ssl,
  pool,
}: {
  ssl?: true | SslOptions;
  pool?: object;
}): Promise<RelayTls | false | undefined> {
  if (ssl !== undefined) {
    if (ssl !== true && (typeof ssl !== 'object' || ssl === null))
      refuse('ssl must be true or an object, such as { ca }; to use no TLS, omit it');
    return translate(ssl === true ? {} : ssl, `ssl has the options ${supported.join(', ')}`);
  }
  if (pool === undefined) return undefined;
  const ofPool =
    sslOfPool(pool) ??
    (await transaction(pool as Pool<unknown>, (connection) => Promise.resolve(sslOfConnection(connection))));
  if (ofPool === undefined)
    refuse('pool must be a pool of pg or mysql2/promise: with another library, use the option ssl');
  return ofPool && translate(ofPool, replaceAdvice);
}

/** Returns the settings of the driver behind the transactions. A hidden driver counts as pg, which verifies the most. */
export function tlsOfDriver(ssl: DriverSsl | false | undefined, databaseUrl: string): RelayTls | false {
  const effective = ssl ?? sslOfPgConfig({ connectionString: databaseUrl });
  return effective && translate(effective, replaceAdvice);
}

function verificationOf(ssl: DriverSsl): Verification {
  const rejects = ssl.rejectUnauthorized ?? process.env.NODE_TLS_REJECT_UNAUTHORIZED !== '0';
  if (rejects === false) return 'none';
  return ssl.verifyIdentity === false || doesNothing(ssl.checkServerIdentity) ? 'ca' : 'full';
}

/** Recognizes functions such as `() => undefined`, with which pg and its users turn off the check of the host name. */
function doesNothing(check: unknown): boolean {
  return (
    typeof check === 'function' &&
    /^\w*\([\w,]*\)(=>)?(\{(return(undefined)?;?)?\}|undefined)$/.test(String(check).replaceAll(/\s/g, ''))
  );
}

function translate(ssl: DriverSsl, advice: string): RelayTls {
  for (const [name, value] of Object.entries(ssl)) {
    const understood =
      supported.includes(name) || harmless.includes(name) || (name === 'checkServerIdentity' && doesNothing(value));
    if (!understood && value !== undefined) refuse(`the relay cannot use the TLS option ${name}: ${advice}`);
  }
  const verify = verificationOf(ssl);
  const ca = verify === 'none' ? undefined : (text('ca', ssl.ca) ?? defaultCas());
  return {
    verify,
    ca,
    public_ca: !ssl.ca,
    cert: text('cert', ssl.cert),
    key: plainKey(ssl),
    server_name: ssl.servername,
    min_version: ssl.minVersion,
  };
}

function text(name: string, pem: unknown): string | undefined {
  if (!pem) return undefined;
  const parts = [pem].flat().map((part) => {
    if (typeof part === 'string') return part;
    return part instanceof Uint8Array
      ? Buffer.from(part).toString()
      : refuse(`the TLS option ${name} must be a string or a Buffer with PEM text`);
  });
  return parts.join('\n');
}

/** Decrypts the key, which Go cannot do for PKCS #8. */
function plainKey({ key, passphrase }: SslOptions): string | undefined {
  const pem = text('key', key);
  if (!pem || !passphrase) return pem;
  try {
    return createPrivateKey({ key: pem, passphrase }).export({ type: 'pkcs8', format: 'pem' }).toString();
  } catch {
    return refuse('the TLS option key cannot be decrypted: check the key and its passphrase');
  }
}

/** Returns the CAs that Node.js trusts. Go would use those of the system, and slim images have none. */
function defaultCas(): string {
  const { getCACertificates } = tls as { getCACertificates?: () => string[] }; // since Node.js 22.15
  if (getCACertificates) return getCACertificates().join('\n');
  return [...tls.rootCertificates, extraCas()].join('\n');
}

function extraCas(): string {
  try {
    return readFileSync(process.env.NODE_EXTRA_CA_CERTS ?? '', 'utf8');
  } catch {
    return ''; // Node.js also continues without them
  }
}
