import { execFile } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePorts } from '../ports.js';
import { TestProcess } from '../process.js';
import { temporaryFolder } from '../servers.js';
import { settles } from '../waiting.js';
import { HELM } from './rendered.js';

/** etcd, kubectl and the other servers of Kubernetes are in the same folder. */
export const KUBE_APISERVER = process.env['KUBE_APISERVER'];

const START_PATIENCE_MS = 120_000;
const CONTROLLERS = 'statefulset,garbagecollector,persistentvolume-binder,pvc-protection';

/**
 * The control plane of Kubernetes on loopback: etcd, the API server, the scheduler and some controllers. It
 * has no kubelet, so pods are made and placed, but never run.
 */
export class Kubernetes {
  private readonly folder = temporaryFolder();
  private readonly servers: TestProcess[] = [];
  private readonly token = randomUUID();
  /** The path of the kubeconfig for each namespace. */
  private readonly configs = new Map<string, string>();
  private url = '';

  async start(): Promise<void> {
    const [port, ...others] = await freePorts(3);
    const [etcd, peer] = others.map((one) => `http://127.0.0.1:${one}`);
    this.url = `https://127.0.0.1:${port}`;
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    this.write('key', privateKey.export({ type: 'pkcs1', format: 'pem' }).toString());
    this.write('tokens', `${this.token},admin,1,system:masters\n`);
    this.spawn(`etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls ${etcd}
      --advertise-client-urls ${etcd} --listen-peer-urls ${peer} --initial-advertise-peer-urls ${peer}
      --initial-cluster default=${peer}`);
    // No kubelet would lift the taint of a new machine, and no controller makes service accounts.
    const api = this.spawn(`kube-apiserver --etcd-servers ${etcd} --bind-address 127.0.0.1
      --advertise-address 127.0.0.1 --secure-port ${port} --endpoint-reconciler-type none --cert-dir certs
      --token-auth-file tokens --service-account-key-file key --service-account-signing-key-file key
      --service-account-issuer ${this.url} --service-cluster-ip-range 10.96.0.0/16
      --disable-admission-plugins TaintNodesByCondition,ServiceAccount`);
    await api.says(/Serving securely/, START_PATIENCE_MS);
    const isReady = (): Promise<string> => this.run('default', 'kubectl get --raw /readyz').catch(String);
    await settles(isReady, (text) => text === 'ok', START_PATIENCE_MS);
    const common = `--kubeconfig ${this.configOf('default')} --secure-port 0 --leader-elect=false`;
    this.spawn(`kube-scheduler ${common}`);
    this.spawn(`kube-controller-manager ${common} --controllers ${CONTROLLERS} --kube-api-qps 500
      --flex-volume-plugin-dir plugins`);
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop('SIGKILL')));
    this.folder.remove();
  }

  /** Runs a script, in which Helm and kubectl know only this API server. Resolves with its output. */
  run(namespace: string, script: string, input = ''): Promise<string> {
    const env = {
      PATH: [dirname(HELM), dirname(KUBE_APISERVER!), process.env['PATH']].join(':'),
      HOME: this.folder.path,
      KUBECONFIG: this.configOf(namespace),
    };
    return new Promise((resolve, reject) => {
      const { stdin } = execFile('sh', ['-ec', script], { env }, (error, output) =>
        error === null ? resolve(output) : reject(error),
      );
      // A command that reads no input may end before it is written.
      stdin!.on('error', () => {}).end(input);
    });
  }

  async create(...items: object[]): Promise<void> {
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    await this.run('default', 'kubectl create --validate=false -f -', list);
  }

  /** Writes a file that lasts as long as the servers, and returns its path. */
  write(name: string, text: string): string {
    const path = join(this.folder.path, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  private configOf(namespace: string): string {
    const cluster = { server: this.url, 'certificate-authority': 'certs/apiserver.crt' };
    const config = {
      ...{ apiVersion: 'v1', kind: 'Config', 'current-context': 'test' },
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace } }],
    };
    if (!this.configs.has(namespace))
      this.configs.set(namespace, this.write(`${namespace}.config`, JSON.stringify(config)));
    return this.configs.get(namespace)!;
  }

  private spawn(line: string): TestProcess {
    const [program, ...args] = line.split(/\s+/);
    const server = new TestProcess(join(dirname(KUBE_APISERVER!), program), args, {}, this.folder.path);
    this.servers.push(server);
    return server;
  }
}
