# frozen_string_literal: true

module Quell
  module Mailer
    # SendGrid's list of further messages, each with its own recipients and template values.
    # Applications write its keys as strings or as symbols, and each entry keeps its kind.
    class Personalizations
      ROLES = %w[to cc bcc].freeze

      # Returns nil if the list has a form in which a recipient could be overlooked.
      def self.read(entries)
        list = new(entries)
        list if entries.is_a?(Array) && entries.all?(Hash) && list.addresses.all?(String)
      end

      def initialize(entries)
        @entries = entries
      end

      def addresses = @entries.flat_map { people(_1) }.map { address_of(_1) }

      # The entries for these addresses alone. SendGrid requires an address in each `to`.
      def only(addresses)
        wanted = addresses.to_h { [_1.b.downcase, true] }
        @entries.flat_map do |entry|
          lists = entry.select { |key, _| ROLES.include?(key.to_s) }
          kept = lists.transform_values do |list|
            Array(list).select { wanted[address_of(_1).b.downcase] }
          end
          to = key_in(entry, "to")
          rest = entry.except(*lists.keys)
          next [rest.merge(kept.reject { |_, list| list.empty? })] if kept[to]&.any?

          people(kept).map { rest.merge(to => [_1]) }
        end
      end

      # The entries, with the block's result in place of their headers.
      def map_headers
        @entries.map do |entry|
          entry.to_h { |key, value| [key, key.to_s == "headers" ? yield(value) : value] }
        end
      end

      private

      def key_in(hash, name) = hash.key?(name) ? name : name.to_sym

      def people(entry) = entry.flat_map { |key, list| ROLES.include?(key.to_s) ? Array(list) : [] }

      def address_of(person) = (person[key_in(person, "email")] if person.is_a?(Hash))
    end
  end
end
