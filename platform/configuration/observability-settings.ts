/** Settings for logs, metrics and traces, common to all processes. The launcher forwards them. */
import { logFormats, logLevels } from '../logger.js';
import { enumSetting, booleanSetting, ratioSetting, stringSetting } from './setting.js';

const group = 'Logs, metrics and traces:';

/**
 * The `--log-level` and `--log-format` settings. The launcher of a local cluster forwards the metrics and
 * tracing settings to its child processes, but handles their logs itself, so these two settings are a
 * separate group.
 */
export const logSettings = {
  logLevel: enumSetting({
    description: 'minimum level of log messages',
    default: 'info',
    choices: logLevels,
    group,
  }),
  logFormat: enumSetting({
    description: 'log format; auto selects pretty on a terminal and json otherwise',
    default: 'auto',
    choices: logFormats,
    group,
  }),
};

export const observabilitySettings = {
  metrics: booleanSetting({ description: 'disable the collection of metrics', default: true, group }),
  metricsPerPartition: booleanSetting({
    description: 'also export metrics for each partition',
    default: false,
    group,
  }),
  tracesEndpoint: stringSetting({
    description:
      'OTLP/HTTP endpoint for traces of writes, such as http://collector:4318/v1/traces; without one, tracing is disabled',
    default: null,
    placeholder: 'URL',
    pattern: /^https?:\/\/\S+$/,
    expected: 'an http or https address',
    group,
  }),
  traceSampleRatio: ratioSetting({
    description:
      'fraction of new traces to sample, from 0 to 1; the sampling decision of a client takes precedence',
    default: 1,
    group,
  }),
};
