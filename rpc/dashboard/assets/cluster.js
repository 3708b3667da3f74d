// The views of the whole cluster: overview, activity, groups, tenants, pools and memory.
import { h } from './dom.js';
import { heatMap } from './heat_map.js';
import { VM_CELLS, eventsSection, selector } from './objects.js';
import {
  bar, bytes, chart, columns, duration, enumText, facts, gib, lines, link, mib, milli, millis, nodeLink, note, number,
  pager, prose, section, table, vmLink,
} from './widgets.js';

const NODE_PROBLEMS = [
  'UNKNOWN_GUESTS', 'FAILED_MAINTENANCE', 'FAILED_FENCE', 'NODE_FENCING_PAUSED', 'UNABSORBED_LOSS',
  'FENCE_AWAITS_QUORUM', 'UNUSABLE_TEMPLATE',
];

function subjectLink(kind, { name, tenant }) {
  if (kind.endsWith('_NODE') || NODE_PROBLEMS.includes(kind)) return nodeLink(name);
  if (kind.endsWith('_VM')) return vmLink(name, tenant);
  if (kind.endsWith('_GROUP')) return link(tenant ? `${tenant}/${name}` : name, 'groups');
  return kind.endsWith('_OPERATION') ? link(name, 'activity') : name;
}

function problemText({ kind = 'MASS_FAILURE', summary, count, subjects = [] }) {
  const links = subjects.map((subject, index) => [index ? ', ' : ' ', subjectLink(kind, subject)]);
  return [summary, links, subjects.length > 0 && count > subjects.length && ', …'];
}

function health(overview) {
  const problems = [...overview.problems ?? [], ...(overview.clusterProblems ?? []).map(problemText)];
  const { replicas, usage } = overview;
  let verdict = h('p', { class: 'figure good' }, 'Healthy');
  if (problems.length) {
    verdict = h('ul', { class: 'bad' }, problems.map((problem) => h('li', {}, problem)));
  } else if (!replicas) {
    verdict = note('Waiting for the status of the replicas.');
  }
  return section('Health', verdict, facts({
    Nodes: number(usage.nodes),
    VMs: number(overview.vms),
    Pending: link(number(overview.pendingVms), 'activity'),
    Operations: link(number(overview.operations), 'activity'),
  }, 'counts'));
}

function capacity({ cpu, memory, gpu, cordoned }) {
  return section('Capacity', facts({
    vCPUs: bar(cpu.used, cpu.allocatable, milli),
    Memory: bar(memory.used, memory.allocatable, mib),
    GPUs: gpu && bar(gpu.used, gpu.allocatable, milli),
  }), cordoned && note(`Cordoned nodes, included above: ${number(cordoned)}`));
}

function measuredLoad({ measuredCpu, measuredMemory, unmeasuredVms, nodesAboveThreshold }) {
  return measuredCpu && section('Measured load', facts({
    'CPU demand': bar(measuredCpu.used, measuredCpu.allocatable, milli),
    'Memory use': measuredMemory && bar(measuredMemory.used, measuredMemory.allocatable, mib),
    'Nodes above the threshold': number(nodesAboveThreshold),
    'VMs without a sample': unmeasuredVms && number(unmeasuredVms),
  }));
}

function trend(title, samples = [], field, format, footer) {
  const latest = samples.at(-1)?.[field];
  return section(title, h('p', { class: 'figure' }, latest === undefined ? '–' : format(latest)),
    chart(samples, field, format), footer);
}

export async function overviewView(query, route) {
  const [{ overview }, map] = await Promise.all([query('overview'), heatMap(query, route)]);
  const { samples, p50Us, p99Us } = overview;
  const replicas = table(overview.replicas, 'Not polled yet.', {
    ID: (replica) => replica.id,
    Role: ({ role }) => h('span', { class: role === 'unreachable' && 'bad' }, role),
    Term: (replica) => replica.term,
    Applied: ({ appliedIndex }) => appliedIndex && number(appliedIndex),
    Lag: ({ lagEntries }) => (lagEntries === undefined ? '–' : number(lagEntries)),
  });
  return [
    h('h1', {}, 'Overview'),
    columns(health(overview), capacity(overview.usage), measuredLoad(overview), section('Replicas', replicas)),
    columns(
      trend('Placement rate', samples, 'placementsPerSecond', (rate) => `${number(rate)} VMs/s`),
      trend('Mean write latency', samples, 'writeLatencyUs', millis,
        p99Us && note(`Since the leader started: p50 ${millis(p50Us)}, p99 ${millis(p99Us)}`))),
    map,
  ];
}

const OPERATION_CELLS = {
  ID: (operation) => operation.id,
  Kind: ({ kind = 'MIGRATE' }) => enumText(kind),
  Subject: ({ kind = 'MIGRATE', subject, tenant }) => {
    if (kind === 'DRAIN' || kind === 'RECOVER') return nodeLink(subject);
    return kind === 'MIGRATE' || kind === 'PLACE' ? vmLink(subject, tenant) : subject;
  },
  State: ({ state = 'RUNNING', blocked }) =>
    h('span', { class: (blocked || state === 'FAILED') && 'bad' }, blocked ? 'blocked' : enumText(state)),
  Progress: ({ done, total, failed }) => [bar(done, total), failed && `${number(failed)} failed`],
  Age: (operation) => duration(operation.ageSeconds),
  Reason: ({ blockedVm, blockedTenant, reason }) =>
    prose(blockedVm && [vmLink(blockedVm, blockedTenant), ': '], reason),
};

const MIGRATION_CELLS = {
  VM: (step) => vmLink(step.vm, step.tenant),
  From: (step) => nodeLink(step.source),
  To: (step) => nodeLink(step.target),
  Operation: (step) => step.operation,
  State: ({ queued, awaitsOwner }) => (queued && 'queued') || (awaitsOwner ? 'awaits confirmation' : 'in progress'),
};

export async function activityView(query, route) {
  const names = ['operations', 'migrations', 'pending', 'history', 'events'];
  const [operations, migrations, pending, history, events] =
    await Promise.all(names.map((name) => query(name, { page: route.parameters[name] })));
  const pendingCells = {
    ...VM_CELLS,
    Priority: (vm) => vm.status?.options?.priority ?? 0,
    Reason: (vm) => prose(vm.status?.message),
  };
  return [
    h('h1', {}, 'Activity'),
    section('Operations', table(operations.operations, 'No operation is running.', OPERATION_CELLS),
      pager(route, 'operations', operations)),
    section('Migrations', table(migrations.migrations, 'No VM is migrating.', MIGRATION_CELLS),
      pager(route, 'migrations', migrations)),
    section('Pending VMs', table(pending.vms, 'No VM is pending.', pendingCells), pager(route, 'pending', pending)),
    section('Recently finished', table(history.operations, 'No operation has finished.', OPERATION_CELLS)),
    eventsSection(events),
  ];
}

const againstQuota = (used, limit, format) => (limit === undefined ? format(used) : bar(used, limit, format));

function otherQuotas({ used: { others: used = {} }, quota: { others: limits = {} } }) {
  const valueOf = (map, name) => (Object.hasOwn(map, name) ? map[name] : undefined);
  return lines(Object.keys({ ...used, ...limits }).sort().map((name) =>
    [`${name}: `, againstQuota(valueOf(used, name), valueOf(limits, name), number)]));
}

export async function tenantsView(query, route) {
  const response = await query('tenants', { page: route.parameters.page });
  const cell = (field, format) => ({ used, quota }) => againstQuota(used[field], quota[field], format);
  return [
    h('h1', {}, 'Tenants'),
    section('Use and quota', table(response.tenants, 'No tenant has VMs or a quota.', {
      Tenant: ({ name }) => link(name, 'search', { tenant: name }),
      VMs: cell('vms', number),
      vCPUs: cell('vcpuMilli', milli),
      Memory: cell('memoryMib', mib),
      Disk: cell('diskGib', gib),
      GPUs: cell('gpuMilli', milli),
      Other: otherQuotas,
    }), note('An amount without a bar is unlimited.'), pager(route, 'page', response)),
  ];
}

export async function poolsView(query, route) {
  const response = await query('pools', { page: route.parameters.page });
  return [
    h('h1', {}, 'Pools'),
    section('Storage, networks and licences', table(response.pools, 'There are no pools.', {
      Pool: ({ name }) => name,
      Booked: ({ used, allocatable }) => againstQuota(used, allocatable, number),
      Claims: ({ claims }) => number(claims),
      Nodes: ({ nodes }) => number(nodes),
      Selector: (pool) => pool.selector?.map(selector).join(', ') ?? 'all nodes',
      'Default storage': ({ defaultStorage }) => (defaultStorage ? 'yes' : 'no'),
    }), note('Storage is in GiB. An amount without a bar is unlimited.'), pager(route, 'page', response)),
  ];
}

const TRACKING_NOTES = {
  NOT_BUILT: 'This build does not track allocations. Build blixardd with --config=allocation-tracking.',
  NO_SITES: 'Start the replica with BLIXARD_TRACK_ALLOCATION_SITES=sampled to record call sites.',
  SAMPLED_SITES: 'The figures are estimated from a sample.',
  ALL_SITES: 'Every allocation is counted.',
};

function hitRate({ hits = 0, misses = 0 }) {
  const lookups = Number(hits) + Number(misses);
  return lookups === 0 ? '–' : `${number((100 * hits) / lookups)}% of ${number(lookups)}`;
}

export async function memoryView(query) {
  const { memory, replicaId } = await query('memory');
  return [
    h('h1', {}, `Memory of replica ${replicaId}`),
    section('String pool and caches', table(memory.caches, 'There are no caches.', {
      Name: (cache) => cache.name,
      Entries: (cache) => number(cache.entries),
      Size: (cache) => bytes(cache.bytes),
      'Hit rate': hitRate,
    })),
    section('Pools', table(memory.pools, 'There are no pools.', {
      Name: (pool) => pool.name,
      'In use': ({ live = 0, idle = 0 }) => bar(live, Number(live) + Number(idle)),
      Peak: (pool) => number(pool.peak),
      Size: (pool) => bytes(pool.bytes),
      'Hit rate': hitRate,
      Exhausted: (pool) => number(pool.exhausted),
    })),
    section('Top allocation sites', note(TRACKING_NOTES[memory.tracking ?? 'NOT_BUILT']), memory.sites &&
      table(memory.sites, '', {
        Allocated: (site) => bytes(site.bytes),
        Live: (site) => bytes(site.liveBytes),
        Allocations: (site) => number(site.allocations),
        Stack: (site) => prose(lines(site.frames)),
      })),
  ];
}

function ruleText({ kind = 'TOGETHER', key = 'node', maxSkew, preferred }) {
  const skew = kind === 'SPREAD' && maxSkew > 1 ? `, skew ${maxSkew}` : '';
  return `${enumText(kind)} by ${key}${skew}${preferred ? ' (preferred)' : ''}`;
}

export async function groupsView(query, route) {
  const response = await query('groups', { page: route.parameters.page });
  return [h('h1', {}, 'Groups'), section('Placement groups', table(response.groups, 'There are no groups.', {
    Group: (group) => group.name,
    Tenant: (group) => group.tenant ?? 'shared',
    Members: (group) => number(group.members),
    Violated: ({ violatedRules }) => violatedRules && h('span', { class: 'bad' }, violatedRules),
    Rules: (group) => prose(lines(group.rules.map(ruleText))),
  }), pager(route, 'page', response))];
}
