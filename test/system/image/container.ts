// Builds a root file system by the instructions of image/Containerfile, and runs commands in it as a container would, without a container
// engine: the base is made of Debian's packages and the Node that runs this test, and containers are namespaces of Linux.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { ROOT } from '../../../build/root.ts'
import { type Finished, run } from '../../harness/process.ts'

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** Why no image can be built here; undefined if one can. */
export const missing: string | undefined = (() => {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'only root of a Linux machine can change its root directory'
  try {
    execFileSync('sh', ['-c', 'command -v mmdebstrap && unshare -nmpfu true'], { stdio: 'pipe' })
    return undefined
  } catch {
    return 'mmdebstrap or namespaces are missing'
  }
})()

export class Image {
  readonly root: string
  readonly env: Record<string, string> = { PATH }
  user = 'root'
  directory = '/'
  command: readonly string[] = []

  private constructor(root: string) {
    this.root = root
  }

  /** @param packed  the package, as `npm pack` makes it */
  static async build(packed: string): Promise<Image> {
    const image = new Image(mkdtempSync(join(tmpdir(), 'ottla-image-')))
    for (const line of readFileSync(join(ROOT, 'image/Containerfile'), 'utf8').split('\n')) {
      const [, instruction, rest = ''] = /^([A-Z]+) (.*)$/.exec(line) ?? []
      if (instruction !== undefined) await image.#follow(instruction, rest, packed)
    }
    return image
  }

  async #follow(instruction: string, rest: string, packed: string): Promise<void> {
    switch (instruction) {
      case 'FROM':
        return this.#base(/node:\d+-(\w+)-slim$/.exec(rest)![1]!)
      case 'RUN':
        await this.#run(rest)
        return
      case 'COPY': {
        const [from, to] = rest.split(' ') as [string, string]
        const source = from.endsWith('.tgz') ? packed : join(ROOT, from)
        cpSync(source, join(this.root, to), { recursive: true })
        return
      }
      case 'ENV':
        this.env[rest.slice(0, rest.indexOf('='))] = rest.slice(rest.indexOf('=') + 1)
        return
      case 'USER':
        this.user = rest
        return
      case 'WORKDIR':
        this.directory = rest
        return
      case 'CMD':
        this.command = JSON.parse(rest)
        return
      case 'EXPOSE':
        return
      default:
        throw new Error(`the test does not know ${instruction}`)
    }
  }

  /** As in the image of Node: Debian without extras, Node and npm, and the user `node`. */
  async #base(suite: string): Promise<void> {
    await run('mmdebstrap', ['--variant=minbase', '--include=ca-certificates,libatomic1,libstdc++6', suite, this.root], {
      timeoutMs: 600_000,
    })
    const node = realpathSync(process.execPath)
    cpSync(node, join(this.root, 'usr/local/bin/node'))
    const npm = dirname(dirname(realpathSync(execFileSync('sh', ['-c', 'command -v npm']).toString().trim())))
    cpSync(npm, join(this.root, 'usr/local/lib/node_modules', basename(npm)), { recursive: true })
    for (const file of ['/etc/resolv.conf', '/etc/ssl/certs/ca-certificates.crt'])
      cpSync(file, join(this.root, file), { dereference: true })
    const setUp = 'ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/local/bin/npm; useradd --uid 1000 --create-home node'
    await this.#run(setUp)
  }

  async #run(command: string): Promise<void> {
    // Settings of this machine stay, for example those for certificates. Those of the npm that runs this test would change what npm does.
    const machine = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => /^([A-Z_]*(CERT|PROXY|CA_)[A-Z_]*|[a-z]+_proxy)$/.test(name)),
    )
    const variables = Object.entries({ ...machine, ...this.env, HOME: '/root' }).map(each => each.join('='))
    await run('chroot', [this.root, 'env', '-i', ...variables, 'sh', '-e', '-c', command], { timeoutMs: 300_000 })
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true })
  }
}

/** A running container: one process, and what its log says. */
export class Container {
  log = ''
  readonly exit: Promise<number | null>
  readonly #image: Image
  readonly #child: ChildProcess

  /**
   * @param o.command  default: that of the image
   * @param o.volumes  directories of this machine by their path in the container
   */
  constructor(
    image: Image,
    o: {
      readonly env?: Readonly<Record<string, string>>
      readonly command?: readonly string[]
      readonly volumes?: Readonly<Record<string, string>>
    } = {},
  ) {
    this.#image = image
    const root = '/mnt/root'
    const mounts = Object.entries(o.volumes ?? {}).map(([path, from]) => `mkdir -p ${root}${path}; mount --bind ${from} ${root}${path}`)
    const script = [
      'ip link set lo up',
      'hostname kafka',
      // The container's own changes lie in memory, above the files of the image.
      'mount -t tmpfs tmpfs /mnt; mkdir /mnt/upper /mnt/work /mnt/root',
      `mount -t overlay overlay -o lowerdir=${image.root},upperdir=/mnt/upper,workdir=/mnt/work ${root}`,
      `echo '127.0.0.1 localhost kafka' > ${root}/etc/hosts`,
      ...mounts,
      `mount -t proc proc ${root}/proc`,
      `mount --bind /dev ${root}/dev`,
      `exec chroot --userspec=${image.user} ${root} env --chdir=${image.directory} "$@"`,
    ].join('; ')
    const variables = Object.entries({ ...image.env, HOME: image.directory, HOSTNAME: 'kafka', ...o.env }).map(each => each.join('='))
    const command = ['env', '-i', ...variables, ...(o.command ?? image.command)]
    this.#child = spawn('unshare', ['-nmpfu', 'sh', '-e', '-c', script, 'container', ...command], { stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [this.#child.stdout!, this.#child.stderr!]) {
      stream.on('data', (chunk: Buffer) => {
        this.log += chunk.toString()
      })
    }
    this.exit = new Promise(resolve => this.#child.once('close', resolve))
  }

  /** Process 1 of the container, by its id on this machine. */
  get pid(): number {
    return Number(readFileSync(`/proc/${this.#child.pid}/task/${this.#child.pid}/children`, 'utf8'))
  }

  /** Runs a command in the container, as its user. */
  run(command: string, stdin = ''): Promise<Finished> {
    const { user, env } = this.#image
    const enter = [
      '-t',
      String(this.pid),
      '-n',
      '-m',
      '-p',
      '-u',
      '-r',
      '-w',
      'setpriv',
      `--reuid=${user}`,
      `--regid=${user}`,
      '--clear-groups',
    ]
    return run('nsenter', [...enter, 'sh', '-c', command], { env, stdin, expect: 'any' })
  }

  /** Waits until a command succeeds, as a health check does. @returns its output */
  async until(command: string, timeoutMs = 60_000): Promise<string> {
    for (const deadline = performance.now() + timeoutMs; ;) {
      const { code, stdout, stderr } = await this.run(command)
      if (code === 0) return stdout.toString()
      if (performance.now() > deadline) throw new Error(`${command} still fails: ${stderr}; the log: ${this.log}`)
      await new Promise(resolve => setTimeout(resolve, 50))
    }
  }

  /** Waits until the log has these words. */
  async says(words: string | RegExp, timeoutMs = 60_000): Promise<void> {
    const deadline = performance.now() + timeoutMs
    while (this.log.search(words) < 0) {
      if (performance.now() > deadline) throw new Error(`no ${words} in the log: ${this.log}`)
      await new Promise(resolve => setTimeout(resolve, 10))
    }
  }

  /** Sends SIGTERM to process 1, as `docker stop` does. */
  stop(): Promise<number | null> {
    process.kill(this.pid, 'SIGTERM')
    return this.exit
  }
}
