// The dashboard's page. Text from the cluster enters the document only through element(), as text nodes. dygraphs writes
// HTML, so it gets nothing but numbers.
'use strict';

const POLL_INTERVAL_MS = 2000;
const POLL_TIMEOUT_MS = 9000;  // above that of the server, whose error says more
const OUTPUT_TIMEOUT_MS = 15000;
const HISTORY_MS = 24 * 3600e3;
const MIN_PLOT_MS = 120e3;
const MAX_SAMPLE_GAP_MS = 150e3;  // samples that are further apart are not joined by a line; the boards keep one a minute
const MAX_LISTED_PORTS = 6;
const MAX_PLOTTED_NODES = 8;  // more lines cannot be told apart
const MAX_PLOTTED_SERVICES = 5;
const MAX_LISTED_GAPS = 3;
const MAX_TASKS_OF_CARD = 24;
const MAX_LOG_LINES = 500;
const MAX_LOG_LINE_LENGTH = 4096;

let knownNodes = [];  // of the last refresh
let knownServices = [];

const byId = id => document.getElementById(id);
const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));
const plural = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
const percent = ratio => `${Math.round(ratio * 100)}%`;
const capitalized = text => text.charAt(0).toUpperCase() + text.slice(1);
const clock = time => new Date(time).toLocaleTimeString([], {hourCycle: 'h23'});
const dateAndClock = time => new Date(time).toLocaleString([], {hourCycle: 'h23'});
const taskName = task => task.Slot ? `${task.Service}.${task.Slot}` : task.Service;

// element('span muted', 'text') is <span class="muted">text</span>. Children that are not set are left out.
function element(tagAndClasses, ...children) {
  const [tag, ...classes] = tagAndClasses.trim().split(/ +/);
  const made = document.createElement(tag);
  if (classes.length) made.className = classes.join(' ');
  made.append(...children.filter(Boolean));
  return made;
}

// A refresh finds an element with a key again, even if others before it have come or gone.
function keyed(key, made) {
  made.dataset.key = key;
  return made;
}

function patch(old, child) {
  if (old.isEqualNode(child)) return;
  if (old.nodeName !== child.nodeName) return old.replaceWith(child);
  if (old.nodeType === Node.TEXT_NODE) return void (old.data = child.data);
  for (const name of old.getAttributeNames()) if (!child.hasAttribute(name)) old.removeAttribute(name);
  for (const {name, value} of child.attributes) {
    if (name === 'style') old.style.cssText = value;  // the Content-Security-Policy forbids the attribute
    else if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  setChildren(old, [...child.childNodes]);
}

// Changes only the texts and attributes that differ, so that the focus and selected text outlast a refresh.
function setChildren(parent, children) {
  const keyOf = node => node?.dataset?.key;
  const keys = new Set(children.map(keyOf));
  for (const old of [...parent.childNodes]) if (keyOf(old) && !keys.has(keyOf(old))) old.remove();
  children.forEach((child, i) => {
    const here = parent.childNodes[i] ?? null;
    const old = keyOf(here) === keyOf(child) ? here : keyOf(child) && [...parent.childNodes].slice(i).find(one => keyOf(one) === keyOf(child));
    if (!old || old !== here) parent.insertBefore(old || child, here);
    if (old) patch(old, child);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

// A phone shows no head of a table, so each cell carries the name of its column.
function setRows(id, rows) {
  const heads = byId(id).closest('table').tHead.rows[0].cells;
  for (const row of rows)
    [...row.cells].forEach((cell, i) => { if (i > 0 && !cell.querySelector('button')) cell.dataset.label = heads[i].textContent; });
  setChildren(byId(id), rows);
}

// A screen reader would repeat a text that is set again.
function setText(id, text) {
  if (byId(id).textContent !== text) byId(id).textContent = text;
}

function sizeText(bytes, base = 1024) {
  const power = bytes >= base ** 2 * 1000 ? 3 : 2;
  const value = bytes / base ** power;
  return `${value.toFixed(value < 10 ? 1 : 0)} ${power === 3 ? 'G' : 'M'}${base === 1024 ? 'i' : ''}B`;
}

// "1.2 of 3.7 GiB", "310 MiB of 3.7 GiB"
function fractionText(part, whole) {
  const [partText, wholeText] = [sizeText(part), sizeText(whole)];
  return `${partText.slice(-3) === wholeText.slice(-3) ? partText.slice(0, -4) : partText} of ${wholeText}`;
}

function ageText(seconds) {
  const [unit, size] = [['d', 86400], ['h', 3600], ['min', 60]].find(([, one]) => seconds >= 2 * one) ?? ['s', 1];
  return `${Math.floor(seconds / size)}\u00a0${unit}`;
}

async function errorOf(response) {
  return new Error((await response.json().catch(() => ({}))).message ?? `HTTP status ${response.status}`);
}

// --- problems, nodes and services

function toneOf(status, object, name) {
  return status.Problems.find(one => one.Object === object && one.Name === name)?.Severity ?? 'good';
}

const hasFailed = stack => stack.Phase === 'failed' && !stack.Stopped;
const floatingAddress = status => status.Self.FloatingAddr?.split('/')[0];

function showVerdict(text, tone) {
  setText('verdict', text);
  byId('verdict').className = `badge ${tone}`;
  document.title = `${text} · edgeswarm`;
}

// As in `status`, equal problems of several objects are one entry, with the command for the first.
function groupedProblems(problems) {
  const groups = [];
  for (const problem of problems) {
    const same = groups.find(one => one.Kind === problem.Kind && one.Cause === problem.Cause);
    if (!same) groups.push({...problem, Names: [problem.Name]});
    else if (problem.Name) same.Names.push(problem.Name);
  }
  return groups;
}

const problemKey = problem => `${problem.Kind}/${problem.Name}`;

function problemParts(problem) {
  return [
    problem.Name ? element('p', element('b', problem.Names.join(', ')), `: ${problem.Cause}`) : element('p', capitalized(problem.Cause)),
    element('span advice', element('code', problem.Command), copyButton(problem.Command))];
}

// Advice may say where or when to run its command, and a shell must not get these words.
function copyButton(advice) {
  const command = /(?:^|: )((?:sudo|edgeswarm|journalctl) .*)$/.exec(advice)?.[1];
  if (!command) return null;
  const button = element('button copy');
  button.value = command;
  button.setAttribute('aria-label', `Copy ${command}`);
  return button;
}

// navigator.clipboard exists only on a secure page, and a wall display has none.
function copyText(text) {
  document.addEventListener('copy', event => {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  }, {once: true});
  document.execCommand('copy');
}

const kLossKinds = ['node-silent', 'node-disconnected', 'node-down', 'manager-unreachable'];

function consequencesOf(problem, status) {
  if (!kLossKinds.includes(problem.Kind)) return [];
  return groupedProblems(status.Problems.filter(one => one.CausedBy && problem.Names.includes(one.CausedBy)));
}

function showProblems(status) {
  const problems = groupedProblems(status.Problems.filter(problem => !problem.CausedBy));
  const count = problems.length;
  const isCluster = status.Scope === 'cluster';
  // Without a quorum, nobody marks a silent node as down.
  const ready = status.Nodes.filter(node => node.State === 'ready' && node.Readings).length;
  const running = status.Nodes.reduce((sum, node) => sum + node.Running, 0);
  const failed = (status.Stacks ?? []).filter(hasFailed).length;
  const verdict = count ? plural(count, 'problem') : failed ? plural(failed, 'failed release') : 'No problems';
  showVerdict(verdict + (isCluster ? '' : ` on ${status.Self.Name}`), status.Problems[0]?.Severity ?? (failed ? 'warning' : 'good'));
  setText('summary', !isCluster ? 'Only this node is shown; a manager shows the cluster.' :
    `${ready} of ${plural(status.Nodes.length, 'node')} ready · ${plural(status.Services.length, 'service')} · ` +
    `${plural(running, 'task')} running` + (floatingAddress(status) ? ` · floating address ${floatingAddress(status)}` : ''));
  setText('source', `from ${status.Self.Name} at ${clock(Date.now())}`);
  byId('problems-section').hidden = !count;
  setChildren(byId('problems'), problems.map(problem => keyed(problemKey(problem), element(
    `li card ${problem.Severity}`,
    element('span badge', capitalized(problem.Severity)),
    ...problemParts(problem),
    ...consequencesOf(problem, status).map(one => keyed(problemKey(one), element('div consequence', ...problemParts(one))))))));
}

function bar(used, reserved, isHigh) {
  const fill = element(isHigh ? 'div used high' : 'div used');
  fill.style.width = percent(Math.min(used, 1));
  const mark = reserved > 0 && element('div reserved');
  if (mark) mark.style.left = percent(Math.min(reserved, 1));
  return element('div bar', fill, mark);
}

// `used` and `reserved` are ratios; `used` is NaN or undefined if it is unknown.
function gauge(name, used, usedText, reserved, reservedText) {
  const isKnown = used >= 0;
  return element('div gauge',
    element('p', name, reserved > 0 && element('span muted', `${reservedText} reserved`), element('span', isKnown ? usedText : '–')),
    bar(isKnown ? used : 0, reserved, used > 0.9));
}

function gauges(node) {
  const {MemoryTotalBytes: memory, MemoryAvailableBytes: available, DiskTotalBytes: disk, DiskAvailableBytes: free} = node.Readings;
  const {NanoCPUs: cpus = 0, MemoryBytes: reserved = 0} = node.Reserved ?? {};
  return [
    gauge('CPU', node.CPUUsed, percent(node.CPUUsed), cpus / node.Allocatable?.NanoCPUs, percent(cpus / node.Allocatable?.NanoCPUs)),
    gauge('Memory', 1 - available / memory, fractionText(memory - available, memory), reserved / memory, sizeText(reserved)),
    gauge('Disk', 1 - free / disk, `${sizeText(free, 1000)} free`)];
}

function taskList(node) {
  const tasks = (node.Tasks ?? []).sort((a, b) => taskName(a).localeCompare(taskName(b), 'en', {numeric: true}));
  const items = tasks.slice(0, MAX_TASKS_OF_CARD).map(task => {
    const state = node.State === 'down' ? 'unknown' : task.State;
    const item = state === 'running' ? element('li', taskName(task)) : element('li warning', `${taskName(task)} · ${state}`);
    const memory = node.Readings?.Tasks?.find(one => one.Task === task.ID)?.MemoryBytes;
    if (memory) item.title = `${sizeText(memory)} of memory`;
    return item;
  });
  if (tasks.length > items.length) items.push(element('li', `and ${tasks.length - items.length} more`));
  return items.length ? element('ul tasks', ...items) : element('p facts muted', 'No tasks');
}

function nodeCard(status, node) {
  const tone = toneOf(status, 'node', node.Name);
  const temperature = node.Readings?.Board?.TemperatureMillicelsius;
  const isActive = (node.Availability ?? 'active') === 'active';
  const state = node.State === 'ready' && !node.Readings ? 'No answer' : capitalized(node.State);
  const facts = [node.Addr, node.Board?.Model, ...Object.entries(node.Labels ?? {}).map(label => label.join('='))];
  return element(`article card node ${tone}`,
    element('div',
      element('div title', element('h3', node.Name), element('span muted', node.Role),
        temperature !== undefined && element('span', `${Math.round(temperature / 1000)}\u00a0°C`),
        element('span badge', isActive ? state : `${state}, ${node.Availability}`)),
      element('p facts muted', facts.filter(Boolean).join(' · '))),
    ...(node.Readings ? gauges(node) : [element('p facts muted', 'No readings')]),
    taskList(node));
}

function updateCell({Update: update, Desired: desired}) {
  if (!update?.State || update.State === 'completed') return element('td muted', '–');
  const state = capitalized(update.State.replace('_', ' '));
  if (update.Updated === undefined) return element('td', state);
  return element('td', `${state}, ${update.Updated} of ${desired}`, bar(update.Updated / (desired || 1), 0, state.endsWith('aused')));
}

const runningTasks = (node, service) => (node.Tasks ?? []).filter(task => task.Service === service.Name && task.State === 'running');

// A port in host mode answers only where a task runs. Nodes report their own addresses, so only an IP address becomes a link.
function portLink(status, service, {Port: port, Protocol: protocol, Mode: mode}) {
  const ready = status.Nodes.filter(node => node.State === 'ready');
  const host = mode === 'host' ? ready.find(node => runningTasks(node, service).length)?.Addr :
    floatingAddress(status) || (ready.find(node => node.ID === status.Self.ID) ?? ready[0])?.Addr;
  if (protocol === 'udp' || !/^[0-9a-f.:]+$/.test(host ?? '')) return element('span', protocol === 'udp' ? `${port}/udp` : `${port}`);
  const link = element('a', `${port}`);
  link.href = `${port % 1000 === 443 ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}/`;
  link.target = '_blank';
  link.rel = 'noreferrer';  // the address of this page has its token
  return link;
}

function portsCell(status, service) {
  const ports = service.Ports ?? [];
  const links = ports.slice(0, MAX_LISTED_PORTS).flatMap(port => [portLink(status, service, port), ' ']);
  return element(links.length ? 'td ports' : 'td muted', ...links, ports.length > MAX_LISTED_PORTS && '…', !links.length && '–');
}

// A reservation is that of one task, so the largest task is compared with it.
function memoryCell(status, service) {
  const sizes = status.Nodes.flatMap(node => runningTasks(node, service).map(
    task => node.Readings?.Tasks?.find(one => one.Task === task.ID)?.MemoryBytes ?? 0));
  const used = Math.max(0, ...sizes);
  const sum = used > 0 && sizes.length > 1 &&
    element('p muted', `largest of ${sizes.length} tasks; ${sizeText(sizes.reduce((a, b) => a + b))} in all`);
  const reserved = service.ReservedMemoryBytes;
  if (!reserved) return element('td muted', used ? `${sizeText(used)}, none reserved` : '–', sum);
  return element('td', `${used ? fractionText(used, reserved) : sizeText(reserved)} reserved`, bar(used / reserved, 0, used > reserved), sum);
}

const coresText = millicores => `${(millicores / 1000).toFixed(2)} cores`;
const reservedMillicores = service => (service.ReservedNanoCPUs ?? 0) / 1e6 * (service.Desired ?? 0);

// All tasks count together here, as in the plots.
function cpuCell(service, use) {
  const [used, reserved] = [use[service.Name]?.[1] ?? null, reservedMillicores(service)];
  if (used === null) return element('td muted', reserved ? `${coresText(reserved)} reserved` : '–');
  if (!reserved) return element('td muted', `${coresText(used)}, none reserved`);
  return element('td', `${(used / 1000).toFixed(2)} of ${coresText(reserved)} reserved`, bar(used / reserved, 0, used > reserved));
}

const lastOutputs = new Map();  // by the ID of a task: its last lines; empty while they are fetched

function lastOutputOf(task) {
  if (!lastOutputs.has(task)) {
    const lines = [];
    lastOutputs.set(task, lines);
    readLog(`output?task=${encodeURIComponent(task)}`, AbortSignal.timeout(OUTPUT_TIMEOUT_MS), more => lines.push(...more))
      .catch(() => setTimeout(() => lastOutputs.delete(task), OUTPUT_TIMEOUT_MS));
  }
  return lastOutputs.get(task);
}

function aftermathText(stack, good) {
  if (stack.First) return 'There is no release to go back to.';
  if (stack.Phase !== 'failed') return '';
  const kept = stack.Kept?.length ? `, except for ${stack.Kept.join(', ')}, which did not go back` : '';
  return good ? `Release ${good} runs now${kept}.` : `The stack went back${kept}.`;
}

function failureRow(stack, good) {
  const lines = stack.FailedTask ? lastOutputOf(stack.FailedTask) : [];
  const output = element('ol log', ...lines.map(line => element(line.isError ? 'li stderr' : 'li', element('span', line.text))));
  const cell = element('td failure', element('p', stack.Cause),
    element('p', element('b', aftermathText(stack, good))), lines.length > 0 && element('div output', output));
  cell.colSpan = 5;
  return keyed(`${stack.Name}/failure`, element('tr', cell));
}

function showStacks(status, details) {
  const stacks = status.Stacks ?? [];
  const phase = stack => stack.Stopped ? 'stopped' : stack.Phase !== 'succeeded' ? stack.Phase :
    {'running': 'on trial', 'ended crashing': 'was crashing'}[stack.Trial] ?? stack.Phase;
  const tone = stack => ({stopped: '', succeeded: 'good', failed: 'error'})[phase(stack)] ?? 'warning';
  for (const task of lastOutputs.keys()) if (!stacks.some(stack => stack.FailedTask === task)) lastOutputs.delete(task);
  byId('stacks-section').hidden = !stacks.length;
  setRows('stacks', stacks.flatMap(stack => [
    keyed(stack.Name, element('tr', element('th', stack.Name),
      element('td', element(`span badge ${tone(stack)}`, `${stack.Release}, ${phase(stack)}`)),
      element('td wide muted', dateAndClock(stack.CreatedAt)),
      element('td wide muted', stack.Origin.User ?? '–'), element('td muted', stack.Origin.Commit ?? '–'))),
    ...(['failed', 'rolling back'].includes(phase(stack)) ? [failureRow(stack, details.GoodReleases[stack.Name])] : [])]));
}

function showVolumes(status) {
  const volumes = (status.Volumes ?? []).filter(volume => volume.State === 'bound');
  byId('volumes-section').hidden = !volumes.length;
  setRows('volumes', volumes.map(volume => element('tr', element('th', volume.Name), element('td', volume.Node),
    volume.MaxAgeSeconds ? element('td', element(`span badge ${toneOf(status, 'volume', volume.Name)}`, volume.Mirror)) : element('td muted', 'none'),
    volume.InBackup ? element('td', `${ageText(status.Backup.AgeSeconds ?? 0)} old`) : element('td muted', 'none'))));
}

// What has followed from the loss of a board belongs to the entry of that board.
function showPast(entries) {
  const ended = entries.filter(entry => entry.EndedAt && entry.Kind !== 'command');
  const overlap = (a, b) => new Date(a.BeganAt) <= new Date(b.EndedAt ?? Date.now()) && new Date(b.BeganAt) <= new Date(a.EndedAt);
  const causeOf = entry => entry.CausedBy &&
    entries.find(one => kLossKinds.includes(one.Kind) && one.Name === entry.CausedBy && overlap(entry, one));
  const items = ended.filter(entry => !causeOf(entry)).reverse().map(entry => {
    const length = Math.max(0, new Date(entry.EndedAt) - new Date(entry.BeganAt)) / 1000;
    const affected = [...new Set(ended.filter(one => causeOf(one) === entry).map(one => one.Name || one.Object))];
    const cause = entry.Cause + (affected.length ? ` (affected: ${affected.join(', ')})` : '');
    return keyed(`${problemKey(entry)}/${entry.BeganAt}`, element(`li ${entry.Severity}`, element('time', dateAndClock(entry.BeganAt)),
      element('span badge', entry.Severity === 'event' ? 'Event' : `${capitalized(entry.Severity)}, ${ageText(length)}`),
      entry.Name ? element('span', element('b', entry.Name), `: ${cause}`) : element('span', capitalized(cause))));
  });
  byId('past-section').hidden = !items.length;
  setChildren(byId('past'), items);
}

function lastResultText(service, job) {
  if (service.Job.Running) return 'running';
  if (job.LastRun === 'never') return 'has not run yet';
  const isComplete = service.Completed > 0 && service.Completed >= service.Desired;
  return `${service.Failed ? 'failed' : isComplete ? 'succeeded' : 'started'} ${job.LastRun}`;
}

function scheduleText(job) {
  return job.Schedule === 'manual' ? 'runs only by hand' : `${job.Schedule} (${job.TimeZone ?? 'UTC'}), next run ${job.NextRun}`;
}

// `job`: only for a job with a schedule.
function serviceRow(status, use, service, job) {
  const button = element('button', 'Logs');
  button.value = service.ID;
  button.setAttribute('aria-label', `Logs of ${service.Name}`);
  const running = job ? lastResultText(service, job) :
    service.Mode?.endsWith('job') ? `${service.Running}, ${service.Completed} done` : `${service.Running} of ${service.Desired}`;
  return keyed(service.ID, element('tr', element('th', service.Name),
    element('td', element(`span badge ${toneOf(status, 'service', service.Name)}`, service.Suspended ? 'stopped' : running),
      job && !service.Suspended && element('p muted schedule', scheduleText(job))),
    portsCell(status, service), memoryCell(status, service), cpuCell(service, use), element('td wide muted', service.Image),
    updateCell(service), element('td', button)));
}

function showServices(status, use, details) {
  const none = element('td muted', 'No services');
  none.colSpan = 8;
  setRows('services', status.Services.length ? status.Services.map(one => serviceRow(status, use, one, details.Jobs[one.ID])) : [element('tr', none)]);
  const select = byId('log-service');
  const chosen = select.value;
  setChildren(select, [new Option('Choose a service', ''), ...status.Services.map(one => new Option(one.Name, one.ID))]);
  select.value = chosen;
  if (select.selectedIndex < 0) followLogs('');
}

function changeText(name, before, after) {
  if (name === 'leader') return after === 'true' ? 'has become the leader' : 'is no longer the leader';
  if (name === 'updatestate') return {
    updating: 'is being updated', completed: 'has been updated', paused: 'has paused its update', rollback_started: 'is going back',
    rollback_completed: 'has gone back', rollback_paused: 'has paused its rollback'}[after] ?? 'has changed';
  if (name === 'replicas') return `has ${plural(Number(after), 'replica')}${before ? ` instead of ${before}` : ''}`;
  if (name === 'image') return before === after ? `has a new build of ${after}` : `has the image ${after}`;
  if (name === 'availability') return `is set to ${after}`;
  return name === 'role' ? `is a ${after}` : `is ${after}`;
}

function eventText({Type: type, Action: action, Actor: {Attributes: attributes = {}}}) {
  const changes = Object.keys(attributes).filter(key => key.endsWith('.new')).map(key => {
    const name = key.slice(0, -'.new'.length);
    const [before, after] = [attributes[`${name}.old`], attributes[key]].map(value => value?.split('@')[0]);
    return changeText(name, before, after);
  });
  return element('span', `${capitalized(type)} `, element('b', attributes.name), ` ${changes.join(' and ') || `was ${action}d`}.`);
}

function showEvents(events) {
  const items = events.reverse().map(
    event => keyed(`${event.timeNano}/${event.Actor.ID}`, element('li', element('time', clock(event.time * 1000)), eventText(event))));
  setChildren(byId('events'), items.length ? items : [element('li muted', 'No events yet')]);
}

// --- plots

// A build with the system's libraries may lack dygraphs.
const hasPlots = 'Dygraph' in window;
if (!hasPlots) setChildren(byId('plots'), [element('p muted', 'This edgeswarm was built without dygraphs, which draws the plots.')]);
// The legend of dygraphs sets style attributes, which the Content-Security-Policy forbids. The page has a legend of its own.
if (hasPlots) Dygraph.PLUGINS = Dygraph.PLUGINS.filter(plugin => plugin !== Dygraph.Plugins.Legend);

let samples = [];

// A series has a name, and a function from a sample to its value. That of a service also has a reservation.
function nodeSeries(index) {
  if (knownNodes.length <= MAX_PLOTTED_NODES)
    return knownNodes.map(node => ({name: node.Name, of: sample => sample.Nodes[node.ID]?.[index] ?? null}));
  const combined = combine => sample => {
    const values = Object.values(sample.Nodes).map(one => one[index]).filter(value => value !== null);
    return values.length ? combine(values) : null;
  };
  return [{name: 'mean', of: combined(values => values.reduce((a, b) => a + b) / values.length)},
          {name: 'highest', of: combined(values => Math.max(...values))}];
}

// Returns those with the highest peaks of the day, the highest first.
function serviceSeries(index, reservationOf) {
  return knownServices.map(service => {
    const of = sample => Object.hasOwn(sample.Services, service.Name) ? sample.Services[service.Name][index] : null;
    return {name: service.Name, of, reserved: reservationOf(service), peak: samples.reduce((most, one) => Math.max(most, of(one) ?? 0), 0)};
  }).filter(series => series.peak > 0).sort((a, b) => b.peak - a.peak).slice(0, MAX_PLOTTED_SERVICES);
}

const nodePlot = (index, unit) => ({series: () => nodeSeries(index), text: value => `${Math.round(value)}${unit}`, top: 105, isOptional: index === 2});
const plots = [
  nodePlot(0, '%'), nodePlot(1, '%'), nodePlot(2, '°C'),
  {series: () => serviceSeries(0, one => (one.ReservedMemoryBytes ?? 0) / 1024 * (one.Desired ?? 0)), text: kib => sizeText(kib * 1024), isOptional: true},
  {series: () => serviceSeries(1, reservedMillicores), text: coresText, isOptional: true},
].map((plot, i) => ({...plot, figure: document.querySelectorAll('figure')[i]}));

const followsGap = i => i > 0 && samples[i].Time - samples[i - 1].Time > MAX_SAMPLE_GAP_MS;

function legendItems(series, colors, textOf) {
  return series.map((one, i) => {
    const swatch = element('i');
    swatch.style.background = colors[i];
    return element('span', swatch, textOf(one));
  });
}

// A reservation is a dashed line in the colour of its service.
function drawPlot(plot, colors, lineColor) {
  const series = plot.series();
  const limits = series.flatMap((one, i) => one.reserved ? [{of: () => one.reserved, color: colors[i]}] : []);
  const lines = [...series, ...limits];
  const rows = samples.flatMap((sample, i) => {
    const row = [new Date(sample.Time), ...lines.map(one => one.of(sample))];
    return followsGap(i) ? [[new Date(sample.Time - 1), ...lines.map(() => null)], row] : [row];
  });
  plot.figure.hidden = plot.isOptional && !rows.some(row => row.slice(1).some(value => value !== null));
  if (plot.figure.hidden) return;
  const legend = plot.figure.querySelector('.legend');
  if (legend) setChildren(legend, legendItems(series, colors, one =>
    `${one.name}: up to ${plot.text(one.peak)}, ${one.reserved ? `${plot.text(one.reserved)} reserved (dashed)` : 'none reserved'}`));
  const end = samples.at(-1).Time;
  const readout = plot.figure.querySelector('figcaption span');
  const options = {
    file: rows, labels: ['time', ...lines.map((_, i) => `${i}`)], colors: lines.map((one, i) => one.color ?? colors[i]),
    series: Object.fromEntries(lines.map((one, i) => [i, {strokePattern: one.color ? Dygraph.DASHED_LINE : null}])),
    gridLineColor: lineColor, axisLineColor: lineColor, dateWindow: [Math.min(samples[0].Time, end - MIN_PLOT_MS), end],
    highlightCallback: (event, time, points) => {
      const values = points.filter(point => point.yval !== null && series[point.name]).map(point => `${series[point.name].name} ${plot.text(point.yval)}`);
      readout.textContent = [clock(time), ...values].join(' · ');
    },
  };
  if (plot.graph) return plot.graph.updateOptions(options);
  plot.graph = new Dygraph(plot.figure.querySelector('.plot'), rows, {
    ...options, strokeWidth: 1.6, interactionModel: {}, resizable: 'passive', rightGap: 14,
    valueRange: [0, plot.top ?? null],
    unhighlightCallback: () => { readout.textContent = ''; },
    axes: {
      x: {drawGrid: false, pixelsPerLabel: 70, axisLabelFormatter: time => clock(time).replace(/\D00$/, '')},
      y: {axisLabelWidth: plot.top ? 34 : 72, pixelsPerLabel: 20, axisLabelFormatter: value => plot.text(Number(value))},
    },
  });
}

function gapsText() {
  const known = samples.filter(sample => Object.keys(sample.Nodes).length);
  const gaps = known.flatMap((sample, i) => i > 0 && sample.Time - known[i - 1].Time > MAX_SAMPLE_GAP_MS ?
    [`from ${clock(known[i - 1].Time)} to ${clock(sample.Time)}`] : []).slice(-MAX_LISTED_GAPS);
  const isShort = known.length && samples.at(-1).Time - known[0].Time < HISTORY_MS - MAX_SAMPLE_GAP_MS;
  const spans = [...(isShort ? [`before ${clock(known[0].Time)}`] : []), ...gaps];
  return spans.length ? `There are no readings ${spans.join(', or ')}. A board keeps its own in memory, and loses them when it restarts.` : '';
}

function showPlots() {
  if (!hasPlots || !samples.length) return;
  const style = getComputedStyle(document.body);
  const colors = style.getPropertyValue('--series').trim().split(' ');
  for (const plot of plots) drawPlot(plot, colors, style.getPropertyValue('--line'));
  for (const plot of plots) if (!plot.figure.hidden) plot.graph.resize();  // a plot that appears takes room from the others
  setChildren(byId('legend'), legendItems(nodeSeries(0), colors, one => one.name));
  setText('gaps', gapsText());
}

// --- logs

const taskNames = new Map();  // by ID, of the tasks of the service whose logs are shown
let logAbort = new AbortController();

function filterLogLine(item) {
  item.hidden = !item.textContent.toLowerCase().includes(byId('log-filter').value.toLowerCase());
}

function showWhetherLinesMatch() {
  const lines = [...byId('logs').querySelectorAll('li:not(.muted)')];
  byId('no-match').hidden = !lines.length || lines.some(line => !line.hidden);
}

// The end of the list has moved, and the log follows only from there.
function applyLogFilter() {
  byId('logs').querySelectorAll('li:not(.muted)').forEach(filterLogLine);
  byId('logs').scrollTop = byId('logs').scrollHeight;
  showWhetherLinesMatch();
}

function addLogLines(lines) {
  const list = byId('logs');
  const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 30;
  for (const {time, task, text, isError} of lines.slice(-MAX_LOG_LINES)) {
    const source = element('b', taskNames.get(task) ?? task.slice(0, 8));
    if (!taskNames.has(task)) source.dataset.task = task;  // a new task writes before the next refresh names it
    const item = element(isError ? 'li stderr' : 'li', time && element('time', clock(time)), source, element('span', text));
    if (isError) item.title = 'standard error';
    filterLogLine(item);
    list.append(item);
  }
  while (list.childNodes.length > MAX_LOG_LINES) list.firstChild.remove();
  if (isAtEnd) list.scrollTop = list.scrollHeight;
  showWhetherLinesMatch();
}

// Nobody knows when output was lost, so the time of such a notice would mislead.
function parseLogLine(line, isError) {
  const [, time, details, rest] = /^(\S*) (\S*) ?(.*)$/s.exec(line) ?? [line, '', '', line];
  const task = /com\.docker\.swarm\.task\.id=(\w+)/.exec(details)?.[1] ?? '';
  const text = (task ? rest : line).replace(/\x1b\[[0-9;]*[A-Za-z]|\r$/g, '').slice(0, MAX_LOG_LINE_LENGTH);
  const isNotice = /^edgeswarm: (the log is (incomplete|interrupted)|earlier output was lost):/.test(text);
  return {time: task && !isNotice ? time : '', task, text, isError};
}

// Returns the complete lines at the start of `bytes`, and the rest. Docker's frames have a header of 8 bytes: the stream, three
// zeros and the length. The output of a terminal has none, and its lines begin with the digits of the time.
function splitLog(bytes) {
  const [STDERR, SERVER_ERROR] = [2, 3];
  const lines = [];
  for (;;) {
    const isFramed = bytes[0] <= SERVER_ERROR;
    if (isFramed && bytes.length < 8) break;
    const end = isFramed ? 8 + new DataView(bytes.buffer, bytes.byteOffset).getUint32(4) :
      bytes.indexOf(10) + 1 || (bytes.length > MAX_LOG_LINE_LENGTH ? bytes.length : 0);
    if (!end || end > bytes.length) break;
    const line = new TextDecoder().decode(bytes.subarray(isFramed ? 8 : 0, end)).replace(/\n$/, '');
    if (bytes[0] === SERVER_ERROR) throw new Error(line);
    lines.push(parseLogLine(line, bytes[0] === STDERR));
    bytes = bytes.subarray(end);
  }
  return [lines, bytes];
}

async function readLog(url, signal, onLines, onOpen = () => {}) {
  const response = await fetch(url, {signal});
  if (!response.ok) throw await errorOf(response);
  onOpen();
  const reader = response.body.getReader();
  let rest = new Uint8Array();
  for (let chunk; (chunk = (await reader.read()).value);) {
    const bytes = new Uint8Array(rest.length + chunk.length);
    bytes.set(rest);
    bytes.set(chunk, rest.length);
    let lines;
    [lines, rest] = splitLog(bytes);
    onLines(lines);
  }
}

async function showLiveLog(serviceId, signal) {
  let isFirst = true;
  await readLog(`logs?service=${encodeURIComponent(serviceId)}`, signal, lines => {
    if (isFirst) byId('logs').replaceChildren();  // each stream begins with the last lines
    isFirst = false;
    setText('log-state', 'live');
    addLogLines(lines);
  }, () => setText('log-state', 'waiting for output'));
  throw new Error('interrupted');
}

// A page that nobody sees leaves its stream to the others.
async function followLogs(serviceId) {
  logAbort.abort();
  const {signal} = logAbort = new AbortController();
  byId('log-service').value = serviceId;
  byId('logs').replaceChildren(...(serviceId ? [] : [element('li muted', 'Choose a service to follow its output.')]));
  setText('log-state', '');
  showWhetherLinesMatch();
  taskNames.clear();
  rememberTaskNames();
  if (serviceId) fetchTaskNames(serviceId, signal);
  while (serviceId && !signal.aborted && !document.hidden) {
    await showLiveLog(serviceId, signal).catch(error => signal.aborted || setText('log-state', error.message));
    await sleep(POLL_INTERVAL_MS * 2);
  }
}

// The status has only the tasks that run. Without an answer, a line keeps the start of its task's ID.
async function fetchTaskNames(serviceId, signal) {
  const names = await fetch(`tasks?service=${encodeURIComponent(serviceId)}`, {signal})
    .then(response => response.ok ? response.json() : {}).catch(() => ({}));
  for (const [id, name] of Object.entries(names)) taskNames.set(id, name);
  rememberTaskNames();
}

function rememberTaskNames() {
  const service = byId('log-service').selectedOptions[0]?.text;
  for (const node of knownNodes)
    for (const task of node.Tasks ?? []) if (task.Service === service) taskNames.set(task.ID, `${taskName(task)}@${node.Name}`);
  for (const source of byId('logs').querySelectorAll('[data-task]'))
    if (taskNames.has(source.dataset.task)) source.replaceWith(element('b', taskNames.get(source.dataset.task)));
}

// A task may begin and end between two refreshes. Each is looked up once.
function nameShortTasks() {
  const unnamed = [...byId('logs').querySelectorAll('[data-task]:not([data-task=""], [data-asked])')];
  for (const source of unnamed) source.dataset.asked = '';
  if (unnamed.length) fetchTaskNames(byId('log-service').value, logAbort.signal);
}

// --- refreshing

async function refresh() {
  const response = await fetch(`status?after=${samples.at(-1)?.Time ?? 0}`, {signal: AbortSignal.timeout(POLL_TIMEOUT_MS)})
    .catch(() => { throw new Error('`edgeswarm dashboard` does not answer'); });
  if (!response.ok) throw await errorOf(response);
  const {Status: status, Use: use, Details: details, Events: events, Past: past, History: history} = await response.json();
  samples.push(...history);
  samples = samples.filter(sample => sample.Time > samples.at(-1).Time - HISTORY_MS);
  knownNodes = status.Nodes;
  knownServices = status.Services;
  showProblems(status);
  setChildren(byId('nodes'), status.Nodes.map(node => keyed(node.ID, nodeCard(status, node))));
  showStacks(status, details);
  showServices(status, use, details);
  showVolumes(status);
  showPast(past);
  showEvents(events);
  rememberTaskNames();
  nameShortTasks();
  showPlots();
}

async function main() {
  byId('log-service').addEventListener('change', event => followLogs(event.target.value));
  byId('services').addEventListener('click', event => {
    if (!event.target.matches('button')) return;
    followLogs(event.target.value);
    byId('logs').focus();
  });
  byId('log-filter').addEventListener('input', applyLogFilter);
  byId('problems').addEventListener('click', event => event.target.matches('button') && copyText(event.target.value));
  document.addEventListener('visibilitychange', () => followLogs(byId('log-service').value));
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', showPlots);
  followLogs('');
  for (let shownAt; ; await sleep(POLL_INTERVAL_MS)) {
    const error = await refresh().catch(reason => reason);
    if (!error) shownAt = Date.now();
    else showVerdict('No contact', 'error');
    if (error) for (const id of ['summary', 'source']) setText(id, '');
    setText('contact', !error ? '' : `Lost contact. First check the boards' power and network. The error is: ${error.message}.` +
      (shownAt ? ` This page shows the state at ${clock(shownAt)}.` : ''));
    byId('contact').hidden = !error;
    document.body.classList.toggle('lost', Boolean(error));
  }
}

main();
