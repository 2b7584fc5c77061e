/** Settings for the allowed hosts and origins of the HTTP servers. See `platform/http/origin-guard.ts`. */
import { listSetting, SettingError } from './setting.js';

const origin = /^(?:\*|[a-z][a-z\d+.-]*:\/\/[^\s/?#,@]{1,253})$/i;
const hostName = /^(?:\*|[\w.-]{1,253}|\[[\da-fA-F:.]+\])$/;

export const originSettings = {
  allowedHosts: listSetting({
    description:
      'comma-separated host names, in addition to localhost, that local clients may send in the Host header; * allows all',
    placeholder: 'NAMES',
    parseItem(text) {
      if (hostName.test(text)) return text;
      throw new SettingError(`must be host names without ports, not '${text}'`);
    },
  }),
  allowedOrigins: listSetting({
    description:
      'comma-separated origins that may send cross-origin requests (CORS), such as https://app.example; * allows all',
    placeholder: 'ORIGINS',
    parseItem(text) {
      if (origin.test(text)) return text;
      throw new SettingError(`must be origins such as https://app.example, without a path, not '${text}'`);
    },
  }),
};
