// A gRPC client that fetches the service definitions from the server (gRPC reflection). Usage:
//
//   node test/grpc/reflection-client.ts localhost:50051
//   echo "{ query: 'select 1' }" |
//     node test/grpc/reflection-client.ts localhost:50051 proto_raft.Raft/ClientCommand

import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';
import { runInNewContext } from 'node:vm';

import {
  type ChannelCredentials,
  Client,
  type ClientDuplexStream,
  credentials,
  Metadata,
} from '@grpc/grpc-js';
import {
  loadFileDescriptorSetFromBuffer,
  loadSync,
  type PackageDefinition,
  type ServiceDefinition,
} from '@grpc/proto-loader';

import { ByteWriter } from '../../src/base/pure/bytes.ts';

/** A decoded message; fields that are not on the wire are missing. */
export type Message = Readonly<Record<string, unknown>>;

type Fields = Readonly<Record<string, string>>;

interface Reflected {
  readonly list_services_response?: { readonly service: readonly { readonly name: string }[] };
  readonly file_descriptor_response?: { readonly file_descriptor_proto: readonly Buffer[] };
}

const FORM = { keepCase: true, longs: String, enums: String };
const REFLECT = 'grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const REFLECTION = '@grpc/reflection/build/proto/grpc/reflection/v1/reflection.proto';
/** The protobuf tag of field 1 (length-delimited) of a `FileDescriptorSet`. */
const FILE_TAG = 0x0a;

/** One connection to any gRPC server with reflection. */
export class ReflectionClient implements Disposable {
  readonly #client: Client;
  readonly #known: PackageDefinition = loadSync(
    createRequire(import.meta.url).resolve(REFLECTION),
    FORM,
  );

  constructor(address: string, security: ChannelCredentials = credentials.createInsecure()) {
    const options = { 'grpc.enable_http_proxy': 0, 'grpc.use_local_subchannel_pool': 1 };
    this.#client = new Client(address, security, options);
  }

  /** The names of the server's services. */
  async list(): Promise<string[]> {
    const [answer] = await this.call<Reflected>(REFLECT, { list_services: '*' });
    return answer?.list_services_response?.service.map(({ name }) => name).toSorted() ?? [];
  }

  /** Sends one request to `package.Service/Method` and returns all responses. */
  async call<Response = Message>(
    method: string,
    request: object,
    fields: Fields = {},
  ): Promise<Response[]> {
    const call = await this.open(method, fields);
    call.end(request);
    return call.toArray() as Promise<Response[]>;
  }

  /** Starts a call. On the wire, every kind of gRPC method is a bidirectional stream. */
  async open(method: string, fields: Fields = {}): Promise<ClientDuplexStream<object, object>> {
    const [service = '', name = ''] = method.split('/');
    if (!(service in this.#known)) await this.#learn(service);
    const found = (this.#known[service] as ServiceDefinition | undefined)?.[name];
    if (found === undefined) throw new Error(`The server has no method ${method}`);
    const { path, requestSerialize, responseDeserialize } = found;
    const metadata = Metadata.fromHttp2Headers(fields);
    return this.#client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      metadata,
    );
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }

  async #learn(service: string): Promise<void> {
    const [answer] = await this.call<Reflected>(REFLECT, { file_containing_symbol: service });
    const set = new ByteWriter(4096);
    for (const file of answer?.file_descriptor_response?.file_descriptor_proto ?? [])
      set.u8(FILE_TAG).blob(file);
    Object.assign(this.#known, loadFileDescriptorSetFromBuffer(Buffer.from(set.view()), FORM));
  }
}

if (import.meta.main) {
  const [address = 'localhost:50051', method] = process.argv.slice(2);
  using client = new ReflectionClient(address);
  if (method === undefined) process.stdout.write(`${(await client.list()).join('\n')}\n`);
  else {
    // Evaluate the input as JavaScript, because the requests in ReSqlite's README are not JSON.
    const request = runInNewContext(`(${await text(process.stdin)})`) as object;
    for (const response of await client.call(method, request))
      process.stdout.write(`${JSON.stringify(response)}\n`);
  }
}
