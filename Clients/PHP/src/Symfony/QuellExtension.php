<?php

declare(strict_types=1);

namespace Quell\Symfony;

use Quell\Client;
use Quell\Fake;
use Quell\Mailer\QuellTransport;
use Quell\Mailer\Settings;
use Symfony\Component\DependencyInjection\Compiler\CompilerPassInterface;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Extension\Extension;
use Symfony\Component\DependencyInjection\Reference;

/** @internal Defines the bundle's services from the configuration under `quell`. */
final class QuellExtension extends Extension implements CompilerPassInterface
{
    public function load(array $configs, ContainerBuilder $container): void
    {
        $config = array_replace([], ...$configs);
        if (!isset($config['unclassified'])) {
            throw new \InvalidArgumentException('set quell.unclassified: a stream, skip or refuse');
        }
        if (isset($config['classify'])) {
            $config['classify'] = new Reference($config['classify']);
        }
        $config['logger'] = new Reference($config['logger'] ?? 'logger');
        $client = $container->register(Client::class, Client::class);
        if ($config['fake'] ?? false) {
            $container->register(Fake::class, Fake::class)
                ->setFactory([new Reference(Settings::class), 'fake']);
            $client->setFactory([new Reference(Fake::class), 'client']);
        } else {
            $client->setArguments([$config['nodes'] ?? null, $config['key'] ?? null]);
        }
        unset($config['fake'], $config['nodes'], $config['key']);
        $container->register(Settings::class, Settings::class)
            ->setFactory([Settings::class, 'fromConfig'])
            ->setArguments([$config]);
        $services = ['.inner', 'event_dispatcher', Settings::class, Client::class];
        $container->register(QuellTransport::class, QuellTransport::class)
            ->setDecoratedService('mailer.transports')
            ->setArguments(array_map(fn (string $id) => new Reference($id), $services));
        $container->register(MessengerSubscriber::class, MessengerSubscriber::class)
            ->addTag('kernel.event_subscriber');
    }

    /** Older versions autowire TransportInterface to a second transport, which has no check. */
    public function process(ContainerBuilder $container): void
    {
        $container->setAlias('mailer.default_transport', 'mailer.transports');
    }
}
