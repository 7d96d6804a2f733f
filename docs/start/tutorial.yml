# Sets up the cluster of the tutorial, up to its step 4. A second run changes nothing. See automation.md.
- name: Set up a fenced virtual IP with nginx
  hosts: shop
  gather_facts: false
  any_errors_fatal: true
  vars:
    virtual_ip: 192.0.2.10
    nodes: "{{ groups.shop }}"
    bmcs: "{{ nodes | map('extract', hostvars, 'bmc') | list }}"
    machine: --node {{ inventory_hostname }} --address {{ address }}

  tasks:
    - name: Install the packages
      tags: packages
      block:
        - ansible.builtin.copy: { src: "{{ systole_deb }}", dest: /var/cache/systole.deb, mode: "644" }
        - ansible.builtin.apt: { name: nginx-light, cache_valid_time: 86400 }
        - ansible.builtin.apt: { deb: /var/cache/systole.deb }
        - ansible.builtin.systemd: { name: nginx, enabled: false, state: stopped }

    - name: Configure the site
      ansible.builtin.copy:
        dest: /etc/nginx/conf.d/site.conf
        mode: "644"
        content: |
          server { listen 80; server_name {{ virtual_ip }}; return 200 "Served by $hostname\n"; }
          server { listen 127.0.0.1:8081; return 200; access_log off; }

    - name: Find the machines that have a node
      ansible.builtin.stat: { path: /etc/systole/node.json }
      register: node_file

    # Any member comes first, so that a blank machine never founds a second cluster.
    - name: Choose the node that runs the commands
      ansible.builtin.set_fact:
        first: "{{ (members + nodes) | first }}"
        is_complete: "{{ members == nodes }}"
      vars:
        members: "{{ nodes | map('extract', hostvars) | selectattr('node_file.stat.exists') | map(attribute='inventory_hostname') | list }}"

    - name: Create the cluster
      when: inventory_hostname == first
      ansible.builtin.command: systole cluster init shop {{ machine }} {{ init_flags | default('') }} --if-missing --json
      register: result
      changed_when: &changed result.rc == 0 and (result.stdout | from_json).changed

    - name: Invite the other machines
      when: inventory_hostname == first and not is_complete
      ansible.builtin.command: systole cluster invite --for 10min --json
      register: invitation

    - name: Join the cluster
      when: inventory_hostname != first
      throttle: 1
      ansible.builtin.command:
        cmd: systole cluster join - {{ machine }} --if-missing --json
        stdin: "{{ 'none' if is_complete else (hostvars[first].invitation.stdout | from_json).token }}"
      no_log: true
      register: result
      changed_when: *changed
      failed_when: false

    - name: Report a failed join, without its token
      when: result.rc | default(0) != 0
      ansible.builtin.fail: { msg: "{{ result.stdout }}" }

    - name: Configure the cluster
      when: inventory_hostname == first
      block:
        - name: Wait for all nodes
          ansible.builtin.command: systole cluster wait --nodes {{ nodes | length }}
          changed_when: false

        - name: Store the password of the BMCs
          ansible.builtin.command:
            cmd: systole secret set bmc-password --if-missing --json
            stdin: "{{ bmc_password }}"
          no_log: true
          register: result
          changed_when: *changed

        - name: Create the fence device
          ansible.builtin.command: >-
            systole fence-device create bmc ipmi --param "addresses={{ bmcs | join(' ') }}"
            --param username=fencing --param password=secret:cluster:bmc-password
            --param "pcmk_host_map={{ nodes | zip(bmcs) | map('join', ':') | join(';') }}" --if-missing --json
          register: result
          changed_when: *changed

        - name: Add the watchdog
          when: &uses_watchdog nodes | length > 2
          ansible.builtin.command: systole {{ item }} --json
          loop:
            - property set stonith-watchdog-timeout {{ watchdog_timeout | default('15s') }}
            - fence-device create watchdog watchdog --if-missing
          register: result
          changed_when: *changed

        - name: Try the BMC first, then the watchdog
          when: *uses_watchdog
          ansible.builtin.command: systole fence level add {{ item | join(' ') }} --if-missing --json
          loop: "{{ nodes | product(['1 bmc', '2 watchdog']) | list }}"
          register: result
          changed_when: *changed

        - name: Check that every node can be fenced
          ansible.builtin.command: systole fencing
          changed_when: false

        - name: Create the virtual IP and nginx
          ansible.builtin.command: systole resource create {{ item }} --group web --if-missing --json
          loop:
            - web-ip ip-address --param address={{ virtual_ip }}/24 --param device=eth0
            - web-server nginx --param url=http://127.0.0.1:8081/
          register: result
          changed_when: *changed
